#include "tools/hactl/maintenance/schedule.h"

#include <string.h>

#include "base/system/timestamp.h"
#include "tools/hactl/verbs.h"

#define PATH "/hawser/schedule"

/* Takes the body. An empty `member` is left out. */
static enum exit_status
post(struct change *ch, json_t *body, const char *member)
{
    if (member[0] != 0) {
        (void)json_object_set_new(body, "member", json_string(member));
    }
    const enum exit_status status = change_post(ch, PATH, body);

    json_decref(body);
    return status;
}

enum exit_status
schedule_switchover(struct change *ch, const char *from, const char *to)
{
    char at[TIMESTAMP_MAX];
    char done[256 + COMMAND_NAME_MAX];

    timestamp_format(ch->context->options.at_s, at);
    const char *candidate = to[0] != 0 ? to : "the best standby";

    change_say_risk(ch);
    if (!change_confirm(ch, "Schedule a switchover to %s at %s?", candidate, at)) {
        return EXIT_NO;
    }
    /* clang-format off */
    json_t *body = json_pack("{s:s, s:s, s:s*, s:b}", "action", "switchover", "at", at,
                             "candidate", to[0] != 0 ? to : NULL, "replace", true);
    /* clang-format on */

    named_snprintf(done,
                   sizeof done,
                   "scheduled: a switchover to %s at %s. To cancel it, run: hactl flush switchover",
                   candidate,
                   at);
    return change_report(ch, post(ch, body, from), done);
}

enum exit_status
schedule_restarts(struct change *ch, const struct selection *members, json_t *conditions)
{
    const struct options *o = &ch->context->options;
    enum exit_status status = EXIT_YES;
    char at[TIMESTAMP_MAX];
    char done[400 + COMMAND_NAME_MAX];

    timestamp_format(o->at_s, at);
    change_say_risk(ch);
    if (!change_confirm(ch, "Schedule a restart of %s at %s?", members->names, at)) {
        return EXIT_NO;
    }
    for (size_t i = 0; i < members->n && status == EXIT_YES; i++) {
        /* clang-format off */
        status = post(ch, json_pack("{s:s, s:s, s:O, s:b}", "action", "restart", "at", at,
                                    "conditions", conditions, "replace", o->is_forced),
                      members->at[i].address);
        /* clang-format on */
        if (status != EXIT_YES) {
            named_fprintf(ch->context->err,
                          "hactl: the restart of %s could not be scheduled%s\n",
                          members->at[i].name,
                          i == 0 ? ""
                                 : named_text(". The machines that come before it in the list will "
                                              "restart as scheduled (see hactl status)"));
        }
    }
    named_snprintf(done,
                   sizeof done,
                   "scheduled: a restart of %s at %s. To cancel it, run: hactl flush restart",
                   members->names,
                   at);
    return change_report(ch, status, done);
}

/* ---- flush ---- */

/* The schedules of that action, as the agent has them that knows the newest document; it is asked
 * first from now on. NULL when no agent answers. */
static json_t *
find_scheduled(struct change *ch, const char *action, const struct selection *members)
{
    struct agents *agents = &ch->context->agents;
    struct answers answers;
    const json_t *best = change_look(ch, &answers, false);
    size_t newest = 0;

    if (best == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < answers.n; i++) {
        const json_t *page = answers.at[i].json;

        if (page == best ||
            picture_int(page, "document_version") > picture_int(best, "document_version")) {
            best = page;
            newest = i;
        }
    }
    const json_t *all = json_object_get(best, "scheduled");
    const struct agents before = *agents;
    json_t *found = json_array();

    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *one = json_array_get(all, i);
        bool is_meant = members->is_whole;

        for (size_t k = 0; k < members->n; k++) {
            is_meant = is_meant || strcmp(members->at[k].address, picture_text(one, "member")) == 0;
        }
        if (is_meant && strcmp(picture_text(one, "action"), action) == 0) {
            (void)json_array_append(found, one);
        }
    }
    answers_free(&answers);
    memcpy(agents->urls[newest], before.urls[0], HACTL_URL_MAX);
    memcpy(agents->urls[0], before.urls[newest], HACTL_URL_MAX);
    return found;
}

static enum exit_status
flush_all(struct change *ch, const char *action, const json_t *found, bool is_whole)
{
    const struct context *c = ch->context;
    enum exit_status status = EXIT_YES;
    char done[64];

    for (size_t i = 0; i < json_array_size(found) && status == EXIT_YES; i++) {
        const json_t *one = json_array_get(found, i);

        if (!change_confirm(ch, "Cancel the %s?", picture_word(one, "text"))) {
            return EXIT_NO;
        }
        status = post(ch,
                      json_pack("{s:s, s:b}", "action", action, "flush", true),
                      picture_text(one, "member"));
        if (status == EXIT_YES && !c->options.is_json) {
            (void)fprintf(c->out, "flushed: %s is canceled\n", picture_word(one, "text"));
        }
    }
    (void)snprintf(
        done, sizeof done, "no %s is scheduled%s", action, is_whole ? "" : " on those members");
    return change_report(ch, status, done);
}

enum exit_status
verb_flush(struct context *c)
{
    const struct options *o = &c->options;
    const char *action = o->words[o->n_words - 1];
    struct selection members;
    struct change ch;

    if (strcmp(action, "restart") != 0 && strcmp(action, "switchover") != 0) {
        named_fputs("hactl: usage: hactl flush switchover, or hactl flush [NODE...] restart\n",
                    c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&ch, c);

    status = status == EXIT_YES ? selection_make(&ch, o->n_words - 1, true, &members) : status;
    if (status != EXIT_YES) {
        return status;
    }
    members.is_whole = members.is_whole || strcmp(action, "switchover") == 0;
    json_t *found = find_scheduled(&ch, action, &members);

    status = found == NULL ? change_report(&ch, EXIT_UNREACHABLE, "")
                           : flush_all(&ch, action, found, members.is_whole);
    json_decref(found);
    return status;
}
