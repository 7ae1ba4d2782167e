#include "tools/hactl/maintenance/node.h"

#include <string.h>

#include "agent/core/io/rules.h"
#include "tools/hactl/common/polling.h"
#include "tools/hactl/output/progress.h"
#include "tools/hactl/verbs.h"

#define LOOK_AGAIN_MS 250
#define START_TIME_MAX 48

enum exit_status
node_report(struct change *ch,
            const struct selected *member,
            enum exit_status status,
            const char *done)
{
    char text[200];

    (void)snprintf(text,
                   sizeof text,
                   "%s: %s, after %.2f s",
                   member->address,
                   done,
                   (double)(client_now_ms() - ch->begun_ms) / 1000);
    return change_report(ch, status, text);
}

enum exit_status
verb_reload(struct context *c)
{
    struct selection members;
    struct change ch;

    if (c->options.n_words == 0 && c->options.role == NULL) {
        named_fputs("hactl: usage: hactl reload NODE..., or hactl reload --role any\n", c->err);
        return EXIT_USAGE;
    }
    enum exit_status worst = change_init(&ch, c);

    worst = worst == EXIT_YES ? selection_make(&ch, c->options.n_words, false, &members) : worst;
    if (worst != EXIT_YES) {
        return worst;
    }
    if (!change_confirm(&ch, "Reload the settings of %s?", members.names)) {
        return EXIT_NO;
    }
    for (size_t i = 0; i < members.n; i++) {
        selection_speak_to(&ch, &members.at[i]);
        const enum exit_status status = node_report(&ch,
                                                    &members.at[i],
                                                    change_post(&ch, "/hawser/reload", NULL),
                                                    "PostgreSQL has reloaded its settings");

        worst = status != EXIT_YES ? status : worst;
    }
    return worst;
}

/* ---- reinit ---- */

/* When the server of the agent that is spoken to was started; "" while it does not run. */
static void
ask_start_time(const struct change *ch, char out[START_TIME_MAX])
{
    struct answers answers;

    client_ask_all(&ch->context->agents, "/patroni", &answers);
    (void)snprintf(
        out, START_TIME_MAX, "%s", picture_text(answers.at[0].json, "postmaster_start_time"));
    answers_free(&answers);
}

/* EXIT_NO: not yet. ch->text says what the member does. */
static enum exit_status
judge_copy(struct change *ch,
           const struct selected *member,
           const char *started_before,
           char progress[PROGRESS_TEXT_MAX])
{
    char started[START_TIME_MAX];
    struct answers answers;

    ask_start_time(ch, started);
    const json_t *picture = change_look(ch, &answers, false);

    if (picture == NULL) {
        return EXIT_UNREACHABLE;
    }
    const json_t *m = picture_member(picture, member->address);
    const int64_t rule = picture_int(m, "rule");
    const bool is_back =
        started[0] != 0 && strcmp(started, started_before) != 0 &&
        (picture_bool(m, "is_streaming") || strcmp(picture_text(m, "state"), "delayed") == 0);

    change_note(ch, "%s: %s", member->name, picture_word(m, "why"));
    (void)progress_text(m, "clone_", progress);
    answers_free(&answers);
    if (rule == RULE_CANNOT_COPY || rule == RULE_COPY_FAILED || rule == RULE_REBUILD_OVERDUE) {
        return EXIT_REFUSED;
    }
    return is_back ? EXIT_YES : EXIT_NO;
}

/* A base backup may take hours, so only a --timeout that was given ends the wait. */
static enum exit_status
wait_for_copy(struct change *ch, const struct selected *member, const char *started_before)
{
    const struct context *c = ch->context;
    char told[sizeof ch->text] = "";
    char progress[PROGRESS_TEXT_MAX];
    const struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS, .is_open_ended = true};
    enum exit_status status;

    while ((status = judge_copy(ch, member, started_before, progress)) == EXIT_NO &&
           polling_has_time(&polling)) {
        if (strcmp(told, ch->text) != 0) {
            progress_show(c->err, "");
            (void)fprintf(c->err, "%s\n", ch->text);
            memcpy(told, ch->text, sizeof told);
        }
        progress_show(c->err, progress);
        (void)polling_again(&polling);
    }
    progress_show(c->err, "");
    return status == EXIT_REFUSED ? EXIT_NO : status; /* the agent goes on trying */
}

static enum exit_status
reinit(struct change *ch, const struct selected *member)
{
    const bool is_waiting = ch->context->options.is_waiting;
    char started[START_TIME_MAX] = "";

    selection_speak_to(ch, member);
    if (is_waiting) {
        ask_start_time(ch, started);
    }
    enum exit_status status = change_post(ch, "/hawser/reinit", NULL);

    if (status == EXIT_YES && is_waiting) {
        status = wait_for_copy(ch, member, started);
    }
    return node_report(ch,
                       member,
                       status,
                       is_waiting ? "its data was replaced with a new copy, and it is replicating"
                                  : named_text("its data is being replaced with a new copy (for "
                                               "the progress, run hactl status)"));
}

enum exit_status
verb_reinit(struct context *c)
{
    struct selection members;
    struct change ch;
    enum exit_status status = change_init(&ch, c);

    status = status == EXIT_YES ? selection_make(&ch, c->options.n_words, true, &members) : status;
    if (status != EXIT_YES) {
        return status;
    }
    if (members.is_whole) {
        named_fputs("hactl: specify the standby to rebuild: hactl reinit [CLUSTER] NODE...\n",
                    c->err);
        return EXIT_USAGE;
    }
    if (change_asks(c)) {
        (void)fputs("Replication slots that exist only on that standby will be lost.\n", c->err);
    }
    if (!change_confirm(&ch, "Replace the data of %s with a new copy?", members.names)) {
        return EXIT_NO;
    }
    for (size_t i = 0; i < members.n && status == EXIT_YES; i++) {
        status = reinit(&ch, &members.at[i]);
    }
    return status;
}
