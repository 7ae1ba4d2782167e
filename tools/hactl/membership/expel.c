/*
 * the verbs that shut a member out, and let its address in again.
 */
#include <string.h>

#include "base/system/address.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/verbs.h"

/* The member in question answers as well, and could give its name to another one. */
static bool
resolve(struct change *ch, const struct answers *answers, const char *who, char address[64])
{
    if (address_normalise(who, address)) {
        return true;
    }
    address[0] = 0;
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *members = json_object_get(answers->at[i].json, "members");

        for (size_t k = 0; k < json_array_size(members); k++) {
            const json_t *m = json_array_get(members, k);

            if (strcmp(picture_text(m, "name"), who) != 0) {
                continue;
            }
            if (address[0] != 0 && strcmp(address, picture_text(m, "address")) != 0) {
                change_note(
                    ch, "several members are named %s. Specify the IP address instead", who);
                return false;
            }
            (void)snprintf(address, 64, "%s", picture_text(m, "address"));
        }
    }
    change_note(ch, "%s is neither a member nor an IP address", who);
    return address[0] != 0;
}

static bool
is_agent_of(const struct answer *answer, const char *address)
{
    const char *at = strstr(answer->url, address);

    return (at != NULL && at > answer->url && strchr("/[", at[-1]) != NULL &&
            strchr(":]", at[strlen(address)]) != NULL) ||
           strcmp(picture_text(answer->json, "agent.address"), address) == 0;
}

/* Its own agent could say "done", and do nothing. Those that have not answered are asked last. */
static bool
speak_to_others(struct change *ch, const struct answers *answers, const char *address)
{
    struct agents others = ch->context->agents;

    others.n = 0;
    for (size_t i = 0; i < 2 * answers->n; i++) {
        const bool is_first_round = i < answers->n;
        const struct answer *a = &answers->at[is_first_round ? i : i - answers->n];

        if ((a->json != NULL) == is_first_round && !is_agent_of(a, address)) {
            (void)snprintf(others.urls[others.n++], HACTL_URL_MAX, "%s", a->url);
        }
    }
    ch->context->agents = others;
    change_note(
        ch, "this request must go to a member other than %s. Specify one with --url", address);
    return others.n > 0;
}

static enum exit_status
say_of_node(struct context *c, const char *path, const char *outcome)
{
    struct change ch;
    struct answers answers;
    char address[64] = "";
    char done[320];
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    if (change_look(&ch, &answers, false) == NULL) {
        return change_report(&ch, EXIT_UNREACHABLE, "");
    }
    const bool is_found = resolve(&ch, &answers, c->options.words[0], address) &&
                          speak_to_others(&ch, &answers, address);

    answers_free(&answers);
    if (!is_found) {
        return change_report(&ch, EXIT_REFUSED, "");
    }
    if ((strcmp(c->options.verb, "expel") == 0 &&
         !change_may_get_consent(c, "removes a machine from the cluster")) ||
        !change_confirm(&ch, "Really %s %s?", c->options.verb, address)) {
        return EXIT_NO;
    }
    json_t *body = json_pack("{s:s}", "address", address);

    status = change_post(&ch, path, body);
    json_decref(body);
    (void)snprintf(done, sizeof done, "%s %s", address, outcome);
    return change_report(&ch, status, done);
}

enum exit_status
verb_expel(struct context *context)
{
    return say_of_node(context,
                       "/hawser/expel",
                       named_text("is expelled. It still has the cluster's passwords and secrets, "
                                  "so rotate all of them now. If you had chosen it as the primary, "
                                  "choose another member with hactl switchover"));
}

enum exit_status
verb_readmit(struct context *context)
{
    return say_of_node(context, "/hawser/readmit", "is allowed to join the cluster again");
}
