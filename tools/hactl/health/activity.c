#include "tools/hactl/health/activity.h"

#include <stdlib.h>
#include <string.h>

#include "agent/api/activity/activity_filter.h"
#include "base/system/url.h"
#include "base/text.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/health/activity_text.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/verbs.h"

#define NAME_LEN_MAX 252 /* 63 characters in UTF-8 */
#define PATH_SIZE (32 + 3 * NAME_LEN_MAX)

static void
add_failure(json_t *servers, const struct answer *status, const struct answer *answer)
{
    const char *name = picture_text(status->json, "agent.node");
    const char *why = answer->status == 0     ? answer->error
                      : answer->status == 404 ? "its Hawser agent is too old for this command"
                                              : picture_text(answer->json, "text");

    (void)json_array_append_new(servers,
                                json_pack("{s:s, s:s}",
                                          "name",
                                          name[0] != '\0' ? name : status->url,
                                          "error",
                                          why[0] != '\0' ? why : "its agent refused the request"));
}

static void
add_servers(json_t *servers, const json_t *more)
{
    for (size_t i = 0; i < json_array_size(more); i++) {
        json_t *server = json_array_get(more, i);

        (void)json_array_insert(
            servers, picture_bool(server, "is_primary") ? 0 : json_array_size(servers), server);
    }
}

/* A longer name cannot exist. It is left out, so that no server turns out to know it. */
static void
format_path(const char *name, char path[PATH_SIZE])
{
    const size_t len = text_copy(path, PATH_SIZE, "/hawser/activity");

    if (name[0] != '\0' && strlen(name) <= NAME_LEN_MAX) {
        char *encoded = url_encode(name, strlen(name));

        (void)snprintf(path + len, PATH_SIZE - len, "?name=%s", encoded);
        free(encoded);
    }
}

/* Only the agents that have just responded are asked, so that a dead machine costs no time. */
json_t *
activity_collect(const struct agents *agents, const struct answers *status, const char *name)
{
    struct agents living = {.client = agents->client};
    json_t *servers = json_array();
    struct answers answers;
    char path[PATH_SIZE];

    format_path(name, path);
    for (size_t i = 0; i < status->n; i++) {
        if (status->at[i].status != 0) {
            memcpy(living.urls[living.n++], agents->urls[i], HACTL_URL_MAX);
        }
    }
    client_ask_patiently(&living, path, &answers);
    for (size_t i = 0, k = 0; i < status->n; i++) {
        const struct answer *answer = status->at[i].status != 0 ? &answers.at[k++] : &status->at[i];
        const json_t *more = json_object_get(answer->json, "servers");

        if (json_is_array(more)) {
            add_servers(servers, more);
        } else {
            add_failure(servers, &status->at[i], answer);
        }
    }
    answers_free(&answers);
    return json_pack("{s:o}", "servers", servers);
}

static enum exit_status
show(struct context *c, json_t *activity, const char *name)
{
    const json_t *servers = json_object_get(activity, "servers");
    bool is_known = name == NULL;
    size_t n_failed = 0;

    for (size_t i = 0; i < json_array_size(servers); i++) {
        n_failed += picture_text(json_array_get(servers, i), "error")[0] != '\0';
        is_known |= name != NULL && activity_filter_keep(json_array_get(servers, i), name);
    }
    if (!is_known && n_failed < json_array_size(servers)) {
        named_fputs("hactl: there is no database and no connected role with that name. To see all "
                    "applications, run: hactl activity\n",
                    c->err);
        return EXIT_USAGE;
    }
    if (c->options.is_json) {
        render_json(activity, c->out);
    } else {
        activity_text_print(c, servers);
    }
    return n_failed == 0                         ? EXIT_YES
           : n_failed < json_array_size(servers) ? EXIT_NO
                                                 : EXIT_UNREACHABLE;
}

enum exit_status
verb_activity(struct context *c)
{
    struct answers answers;
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    if (!client_can_operate(&c->agents)) {
        named_fputs("hactl: the activity includes the texts of statements, so it needs the "
                    "operator secret. Set HA_OPERATOR_SECRET_FILE\n",
                    c->err);
        return EXIT_REFUSED;
    }
    status = EXIT_UNREACHABLE;
    if (picture_ask(c, &answers) != NULL) {
        const char *name = c->options.n_words > 0 ? c->options.words[0] : NULL;
        json_t *activity = activity_collect(&c->agents, &answers, name != NULL ? name : "");

        status = show(c, activity, name);
        json_decref(activity);
    }
    answers_free(&answers);
    return status;
}
