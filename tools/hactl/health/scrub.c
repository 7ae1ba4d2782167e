/*
 * hactl scrub: starts and cancels the members' scrubs, and shows their progress and age.
 */
#include <string.h>

#include "tools/hactl/common/polling.h"
#include "tools/hactl/common/selection.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/output/progress.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/verbs.h"

#define LOOK_AGAIN_MS 500
#define STATE_MAX 480
#define OPEN_TRANSACTIONS_SQL                                                                      \
    "SELECT pid::text, datname, xact_start FROM pg_stat_activity WHERE backend_xid IS NOT NULL "   \
    "UNION ALL SELECT gid, database, prepared FROM pg_prepared_xacts"

static bool
is_busy(const json_t *m)
{
    const char *state = picture_text(m, "scrub.state");

    return picture_bool(m, "is_fresh") && state[0] != 0 && strcmp(state, "idle") != 0;
}

/* False for a state that needs an operator. */
static bool
describe(const json_t *m, char out[STATE_MAX])
{
    const char *state = picture_text(m, "scrub.state");
    char progress[PROGRESS_TEXT_MAX];

    if (picture_text(m, "damage")[0] != 0) {
        (void)snprintf(out, STATE_MAX, "damaged: %s", picture_text(m, "damage"));
        return false;
    }
    if (!picture_bool(m, "is_fresh")) {
        (void)snprintf(out, STATE_MAX, "unreachable");
    } else if (!is_busy(m) && picture_text(m, "scrub.failure")[0] != 0) {
        (void)snprintf(out, STATE_MAX, "could not finish: %s", picture_text(m, "scrub.failure"));
        return false;
    } else if (progress_text(m, "scrub.", progress)) {
        (void)snprintf(out, STATE_MAX, "%s: %s", state, progress);
    } else {
        (void)snprintf(out, STATE_MAX, "%s", state[0] != 0 ? state : "idle");
    }
    return true;
}

static void
add_row(struct table *t, const json_t *m, const char *state)
{
    const long long age_s = picture_int(m, "scrub.age_s");
    char when[PLAIN_TIME_MAX];

    table_row(t, NULL);
    table_cell(t, 0, "%s", picture_word(m, "name"));
    table_cell(t, 1, "%s", state);
    if (picture_text(m, "scrub.passed")[0] == 0) {
        table_cell(t, 2, "never");
        return;
    }
    table_cell(t, 2, "%s", plain_time(picture_text(m, "scrub.passed"), when));
    table_cell(t, 3, "%lld d %02lld:%02lld", age_s / 86400, age_s / 3600 % 24, age_s / 60 % 60);
}

static json_t *
member_json(const json_t *m)
{
    json_t *o = json_pack("{s:s, s:s, s:b, s:s}",
                          "name",
                          picture_text(m, "name"),
                          "address",
                          picture_text(m, "address"),
                          "is_fresh",
                          picture_bool(m, "is_fresh"),
                          "state",
                          "idle");

    (void)json_object_update(o, json_object_get(m, "scrub"));
    (void)json_object_set(o, "damage", json_object_get(m, "damage"));
    return o;
}

/* The primary's agent hears every member, also the readers. */
static const json_t *
widest_picture(const struct answers *answers, const json_t *best)
{
    for (size_t i = 0; i < answers->n; i++) {
        const json_t *picture = answers->at[i].json;

        if (picture != NULL &&
            strcmp(picture_text(picture, "agent.address"), picture_head(best)) == 0) {
            return picture;
        }
    }
    return best;
}

/* Without a selection, every member is. */
static bool
is_among(const json_t *m, const struct selection *members)
{
    for (size_t i = 0; members != NULL && i < members->n; i++) {
        if (strcmp(members->at[i].address, picture_text(m, "address")) == 0) {
            return true;
        }
    }
    return members == NULL;
}

static void
print_notes(FILE *out, const json_t *row)
{
    const char *name = picture_text(row, "name");
    const long long orphan_bytes = picture_int(row, "orphan_bytes");

    if (orphan_bytes > 0) {
        named_fprintf(out,
                      "%s has %lld MB of leftover files that belong to no table. They only waste "
                      "disk space, and that machine's log lists them. To remove them, run: hactl "
                      "scrub remove-orphans --wait\n",
                      name,
                      ((orphan_bytes - 1) >> 20) + 1);
    }
    if (picture_bool(row, "has_unchecked_orphans")) {
        named_fprintf(out,
                      "The last scrub of %s did not check or remove some files, because they may "
                      "belong to a transaction that was still open on the primary. Repeat the "
                      "scrub when that transaction has ended. To list open transactions, run:\n"
                      "  hactl query -c \"" OPEN_TRANSACTIONS_SQL "\"\n",
                      name);
    }
    if (picture_bool(row, "has_read_cache")) {
        (void)fprintf(
            out,
            "The file system on %s does not allow reads that bypass its cache, so a scrub can miss "
            "disk damage in pages that are cached in memory. No action is needed.\n",
            name);
    }
}

/* After a removal of orphans, files that were left unchecked count as a failure. */
static enum exit_status
show(const struct context *c,
     const json_t *picture,
     const struct selection *members,
     bool is_removal)
{
    const json_t *all = json_object_get(picture, "members");
    json_t *rows = json_array();
    bool is_well = true;
    bool lacks_checksums = false;
    struct table t;

    table_init(&t, "Scrubs");
    table_columns(&t, "Member|State|Last passed|>Age");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *m = json_array_get(all, i);
        char state[STATE_MAX];

        if (strcmp(picture_text(m, "kind"), "database") == 0 && is_among(m, members)) {
            is_well &= describe(m, state);
            is_well &= !is_removal || !picture_bool(m, "scrub.has_unchecked_orphans");
            lacks_checksums |= picture_bool(m, "scrub.lacks_checksums");
            add_row(&t, m, state);
            (void)json_array_append_new(rows, member_json(m));
        }
    }
    if (c->options.is_json) {
        render_json(rows, c->out);
        table_free(&t);
    } else {
        table_print(&t, c->out);
    }
    if (lacks_checksums && !c->options.is_json) {
        (void)fputs(
            "Data checksums are off, so a scrub cannot detect changed bytes inside a page. It "
            "detects only broken page headers, empty pages, and short or missing files.\n",
            c->out);
    }
    for (size_t i = 0; i < json_array_size(rows) && !c->options.is_json; i++) {
        print_notes(c->out, json_array_get(rows, i));
    }
    json_decref(rows);
    return is_well ? EXIT_YES : EXIT_NO;
}

/* True while any agent knows of a scrub of these members. Shows the progress of a running one. */
static bool
is_any_busy(const struct context *c, const struct answers *answers, const struct selection *members)
{
    char line[STATE_MAX + 80] =
        "waiting for the scrub to start (members are checked one at a time)";
    bool is_any = false;

    for (size_t i = 0; i < answers->n * members->n; i++) {
        const struct selected *member = &members->at[i % members->n];
        const json_t *m = picture_member(answers->at[i / members->n].json, member->address);
        char state[STATE_MAX];

        is_any |= is_busy(m);
        if (strcmp(picture_text(m, "scrub.state"), "running") == 0 && describe(m, state)) {
            (void)snprintf(line, sizeof line, "%s: %s", member->name, state);
        }
    }
    progress_show(c->err, is_any ? line : "");
    return is_any;
}

/* A scrub may take days, so only a --timeout that was given ends the wait. */
static enum exit_status
wait_and_show(struct change *ch, const struct selection *members, bool is_removal)
{
    const struct context *c = ch->context;
    struct polling polling = {.change = ch, .every_ms = LOOK_AGAIN_MS, .is_open_ended = true};

    client_sleep_ms(LOOK_AGAIN_MS);
    do {
        const json_t *best = polling_look(&polling, ch);

        if (best == NULL) {
            return change_report(ch, EXIT_UNREACHABLE, "");
        }
        if (!is_any_busy(c, &polling.answers, members)) {
            const enum exit_status status =
                show(c, widest_picture(&polling.answers, best), members, is_removal);

            polling_end(&polling);
            return status;
        }
    } while (polling_again(&polling));
    polling_end(&polling);
    progress_show(c->err, "");
    return change_fail(
        ch, EXIT_NO, "the scrub is still running. To see its progress, run: hactl scrub");
}

static enum exit_status
ask_members(struct context *c, const char *path, bool is_start)
{
    const struct agents all = c->agents;
    struct options *o = &c->options;
    const bool is_removal = strcmp(o->words[0], "remove-orphans") == 0;
    struct selection members;
    struct change ch;
    char done[sizeof members.names + 80 + COMMAND_NAME_MAX];
    enum exit_status status = change_init(&ch, c);

    /* A selection reads the names from the first word on. */
    memmove(o->words, o->words + 1, (size_t)--o->n_words * sizeof o->words[0]);
    status = status == EXIT_YES ? selection_make(&ch, o->n_words, false, &members) : status;
    if (status != EXIT_YES) {
        return status;
    }
    for (size_t i = 0; i < members.n && status == EXIT_YES; i++) {
        selection_speak_to(&ch, &members.at[i]);
        status = change_post(&ch, path, NULL);
    }
    c->agents = all;
    if (status == EXIT_YES && is_start && o->is_waiting) {
        return wait_and_show(&ch, &members, is_removal);
    }
    (void)snprintf(done,
                   sizeof done,
                   "%s: %s",
                   members.names,
                   is_start ? named_text("scrub requested. To see its progress, run: hactl scrub")
                            : "the scrub is canceled");
    return change_report(&ch, status, done);
}

enum exit_status
verb_scrub(struct context *c)
{
    const char *action = c->options.n_words > 0 ? c->options.words[0] : NULL;
    struct answers answers;

    if (action != NULL && strcmp(action, "start") == 0) {
        return ask_members(c, "/hawser/scrub", true);
    }
    if (action != NULL && strcmp(action, "remove-orphans") == 0) {
        return ask_members(c, "/hawser/scrub/remove-orphans", true);
    }
    if (action != NULL && strcmp(action, "cancel") == 0) {
        return ask_members(c, "/hawser/scrub/cancel", false);
    }
    if (action != NULL) {
        named_fputs(
            "hactl: usage: hactl scrub, or hactl scrub start|cancel|remove-orphans [NODE...]\n",
            c->err);
        return EXIT_USAGE;
    }
    const json_t *best = picture_ask(c, &answers);

    if (best == NULL) {
        return EXIT_UNREACHABLE;
    }
    const enum exit_status status = show(c, widest_picture(&answers, best), NULL, false);

    answers_free(&answers);
    return status;
}
