/*
 * hactl diverged: the commits that members have kept when their data were replaced.
 */
#include <string.h>

#include "base/quote.h"
#include "tools/hactl/common/change.h"
#include "tools/hactl/output/json.h"
#include "tools/hactl/output/plain.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/verbs.h"

#define PATH "/hawser/diverged"

/* ---- asking ---- */

/* From now on only that agent is spoken to. */
static void
speak_to(struct change *ch, const char *url)
{
    struct agents *agents = &ch->context->agents;

    (void)snprintf(agents->urls[0], sizeof agents->urls[0], "%s", url);
    agents->n = 1;
}

/* To be released; NULL with ch->text. */
static json_t *
get(struct change *ch, const char *url, const char *target)
{
    struct answer a;

    speak_to(ch, url);
    client_send(&ch->context->agents, 0, "GET", target, NULL, &a);
    json_t *page = a.status == 200 ? json_incref(a.json) : NULL;

    change_note(ch, "%s: %s", url, a.json != NULL ? picture_text(a.json, "text") : a.error);
    answer_free(&a);
    return page;
}

/* Each member has its own cases; each gets the "url" of its agent. False if that is not all. */
static bool
add_cases(struct change *ch, const struct answers *answers, const json_t *m, json_t *cases)
{
    char url[HACTL_URL_MAX];

    if (strcmp(picture_text(m, "kind"), "database") != 0) {
        return true;
    }
    if (picture_bool(m, "is_fresh") && picture_int(m, "diverged.cases") == 0) {
        return true;
    }
    change_url_of(ch, answers, picture_text(m, "address"), url);
    json_t *page = get(ch, url, PATH);
    const json_t *list = json_object_get(page, "cases");

    for (size_t i = 0; i < json_array_size(list); i++) {
        (void)json_object_set_new(json_array_get(list, i), "url", json_string(url));
        (void)json_array_append(cases, json_array_get(list, i));
    }
    if (page == NULL) {
        named_fprintf(ch->context->err,
                      "hactl: this list may be incomplete, because hactl could not get the list of "
                      "saved commits from %s: %s\n",
                      picture_word(m, "name"),
                      ch->text);
    }
    json_decref(page);
    return page != NULL;
}

/* EXIT_NO if a member has not answered. */
static enum exit_status
find_cases(struct change *ch, json_t *cases)
{
    struct answers answers;
    const json_t *picture = change_look(ch, &answers, true);
    const struct agents all = ch->context->agents;
    enum exit_status status = EXIT_YES;

    if (picture == NULL) {
        return change_report(ch, EXIT_UNREACHABLE, "");
    }
    const json_t *members = json_object_get(picture, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        status = add_cases(ch, &answers, json_array_get(members, i), cases) ? status : EXIT_NO;
        ch->context->agents = all;
    }
    answers_free(&answers);
    return status;
}

/* ---- showing ---- */

static const char *
kept_text(const json_t *c)
{
    const bool is_archived = picture_bool(c, "is_archived");

    if (!picture_bool(c, "is_saved")) {
        return "not saved";
    }
    if (picture_int(c, "data_bytes") == 0) {
        return is_archived ? "WAL, archived" : "WAL";
    }
    return picture_bool(c, "is_open") ? "data, open" : is_archived ? "data, archived" : "data";
}

static void
print_cases(const json_t *cases, FILE *to)
{
    static const char *const HEADS[] = {
        "Case", "Member", "TL", "Fork", "Commits", "First", "Last", "Kept", "MB"};
    struct table t;

    table_init(&t, "Commits that the current primary does not have");
    for (size_t i = 0; i < HA_COUNT_OF(HEADS); i++) {
        table_column(&t, HEADS[i], i == 2 || i == 4 || i == 8);
    }
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *c = json_array_get(cases, i);
        const int64_t bytes = picture_int(c, "wal_bytes") + picture_int(c, "data_bytes");
        char when[PLAIN_TIME_MAX];

        table_row(&t, NULL);
        table_cell(&t, 0, "%s", picture_word(c, "id"));
        table_cell(&t, 1, "%s", picture_word(c, "node"));
        table_cell(&t, 2, "%s", picture_number(c, "timeline"));
        table_cell(&t, 3, "%s", picture_word(c, "fork_lsn"));
        table_cell(&t,
                   4,
                   "%s%s",
                   picture_number(c, "commits"),
                   picture_bool(c, "has_gaps") ? " or more" : "");
        table_cell(&t, 5, "%s", plain_time(picture_word(c, "first_time"), when));
        table_cell(&t, 6, "%s", plain_time(picture_word(c, "last_time"), when));
        table_cell(&t, 7, "%s", kept_text(c));
        table_cell(&t, 8, "%.1f", (double)bytes / (1 << 20));
    }
    table_print(&t, to);
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *c = json_array_get(cases, i);

        if (!picture_bool(c, "is_saved")) {
            named_fprintf(to,
                          "%s could not save its diverged commits (those that the new primary "
                          "never received): %s. Fix the cause, or permanently delete those commits "
                          "with: hactl diverged discard %s\n",
                          picture_word(c, "node"),
                          picture_word(c, "obstacle"),
                          picture_word(c, "id"));
            (void)fprintf(to,
                          "Until then, %s does not rejoin the cluster as a standby.\n",
                          picture_word(c, "node"));
        } else if (picture_int(c, "data_bytes") != 0) {
            named_fprintf(
                to, "To read the saved rows, run: hactl diverged open %s\n", picture_word(c, "id"));
        } else if (picture_text(c, "why_no_data")[0] != '\0') {
            (void)fprintf(to,
                          "You cannot query the rows of the saved commits with the ID %s on %s, "
                          "because only their WAL (the log of changes) was saved: %s.\n",
                          picture_word(c, "id"),
                          picture_word(c, "node"),
                          picture_text(c, "why_no_data"));
        }
    }
}

/* Its name where the cluster has it, else its file. */
static const char *
relation_name(const json_t *relations, const char *file)
{
    for (size_t i = 0; i < json_array_size(relations); i++) {
        const json_t *r = json_array_get(relations, i);

        if (strcmp(picture_text(r, "relation"), file) == 0 && picture_text(r, "name")[0] != 0) {
            return picture_text(r, "name");
        }
    }
    return file;
}

static void
print_relations(const json_t *relations, FILE *to)
{
    struct table t;

    table_init(&t, "Relations");
    table_columns(&t, "Tablespace/database/file|Name|>Commits");
    for (size_t i = 0; i < json_array_size(relations); i++) {
        const json_t *r = json_array_get(relations, i);

        table_row(&t, NULL);
        table_cell(&t, 0, "%s", picture_word(r, "relation"));
        table_cell(&t,
                   1,
                   "%s",
                   picture_bool(r, "is_new") ? "(created after the servers diverged)"
                                             : picture_word(r, "name"));
        table_cell(&t, 2, "%s", picture_number(r, "commits"));
    }
    table_print(&t, to);
}

static void
print_case(json_t *page, FILE *to)
{
    const json_t *relations = json_object_get(page, "relations");
    const json_t *transactions = json_object_get(page, "transactions");
    json_t *alone = json_pack("[O]", page);

    print_cases(alone, to);
    json_decref(alone);
    print_relations(relations, to);
    for (size_t i = 0; i < json_array_size(transactions); i++) {
        const json_t *x = json_array_get(transactions, i);
        const json_t *files = json_object_get(x, "relations");

        (void)fprintf(to,
                      "%s %s %s %s",
                      picture_word(x, "time"),
                      picture_word(x, "lsn"),
                      picture_word(x, "kind"),
                      picture_number(x, "xid"));
        for (size_t j = 0; j < json_array_size(files); j++) {
            const char *file = json_string_value(json_array_get(files, j));

            (void)fprintf(to,
                          "%s%s",
                          j == 0 ? ": " : ", ",
                          relation_name(relations, file == NULL ? "?" : file));
        }
        (void)fputc('\n', to);
    }
    if (picture_bool(page, "is_saved")) {
        (void)fprintf(to,
                      "Showing %zu of %s commits. To see all of them, run pg_waldump on the "
                      "machine %s, with the files in %s/wal\n",
                      json_array_size(transactions),
                      picture_number(page, "commits"),
                      picture_word(page, "node"),
                      picture_word(page, "directory"));
    }
}

static enum exit_status
show(struct change *ch, const json_t *c)
{
    char target[64];

    (void)snprintf(target, sizeof target, PATH "?id=%s", picture_text(c, "id"));
    json_t *page = get(ch, picture_text(c, "url"), target);

    if (page == NULL) {
        return change_report(ch, EXIT_REFUSED, "");
    }
    if (ch->context->options.is_json) {
        render_json(page, ch->context->out);
    } else {
        print_case(page, ch->context->out);
    }
    json_decref(page);
    return EXIT_YES;
}

/* ---- changing ---- */

static enum exit_status
act(struct change *ch, const json_t *c, const char *action)
{
    const char *id = picture_text(c, "id");
    const char *node = picture_word(c, "node");
    char done[sizeof ch->text + 512];
    json_t *reply = NULL;

    if (strcmp(action, "discard") == 0 &&
        (!change_may_get_consent(ch->context, "permanently deletes saved commits") ||
         !change_confirm(ch,
                         "Permanently delete the %s saved commits with the ID %s from %s?",
                         picture_number(c, "commits"),
                         id,
                         node))) {
        return EXIT_NO;
    }
    json_t *body = json_pack("{s:s, s:s}", "action", action, "id", id);

    speak_to(ch, picture_text(c, "url"));
    const enum exit_status status = change_ask(ch, PATH, body, &reply);

    if (strcmp(action, "open") == 0) {
        named_snprintf(
            done,
            sizeof done,
            "The saved data is open, read-only. To query it, run on %s: psql -h %s -p 5432 -U %s\n"
            "pg_dump accepts the same options. When you have finished, run: hactl diverged close "
            "%s",
            node,
            quote_shell(picture_word(reply, "socket_dir")).text,
            quote_shell(picture_word(reply, "user")).text,
            id);
    } else {
        (void)snprintf(done, sizeof done, "%s: %s", node, picture_word(reply, "text"));
    }
    json_decref(reply);
    json_decref(body);
    return change_report(ch, status, done);
}

/* Two members that have lost the same commits have a case of the same id. */
static enum exit_status
act_on_all(struct change *ch, const json_t *cases, const char *action, const char *id)
{
    const bool is_discard = strcmp(action, "discard") == 0;
    const json_t *best = NULL;
    enum exit_status status = EXIT_YES;

    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *c = json_array_get(cases, i);

        if (strcmp(picture_text(c, "id"), id) != 0) {
            continue;
        }
        if (best == NULL || picture_bool(c, "is_open") ||
            (picture_int(best, "data_bytes") == 0 && picture_int(c, "data_bytes") != 0)) {
            best = c;
        }
        status = is_discard && status == EXIT_YES ? act(ch, c, action) : status;
    }
    if (best == NULL) {
        return change_fail(
            ch,
            EXIT_REFUSED,
            "no member has saved commits with the ID %.40s. To list the IDs, run: hactl diverged",
            id);
    }
    if (is_discard) {
        return status;
    }
    return strcmp(action, "show") == 0 ? show(ch, best) : act(ch, best, action);
}

static bool
is_usage_right(const struct options *o, const char *action)
{
    static const char *const WITH_ID[] = {"show", "discard", "open", "close"};

    for (size_t i = 0; i < HA_COUNT_OF(WITH_ID); i++) {
        if (strcmp(action, WITH_ID[i]) == 0) {
            return o->n_words == 2;
        }
    }
    return strcmp(action, "list") == 0 && o->n_words < 2;
}

enum exit_status
verb_diverged(struct context *c)
{
    const struct options *o = &c->options;
    const char *action = o->n_words == 0 ? "list" : o->words[0];
    struct change ch;

    if (!is_usage_right(o, action)) {
        named_fputs("hactl: usage: hactl diverged [list], or show|discard|open|close CASE\n"
                    "CASE is an ID from the output of hactl diverged.\n",
                    c->err);
        return EXIT_USAGE;
    }
    enum exit_status status = change_init(&ch, c);

    if (status != EXIT_YES) {
        return status;
    }
    json_t *cases = json_array();

    status = find_cases(&ch, cases);
    if (status != EXIT_UNREACHABLE && o->n_words == 2) {
        status = act_on_all(&ch, cases, action, o->words[1]);
    } else if (status != EXIT_UNREACHABLE && o->is_json) {
        render_json(cases, c->out);
    } else if (json_array_size(cases) > 0) {
        print_cases(cases, c->out);
    } else if (status == EXIT_YES) {
        (void)fputs("No member has saved commits that are missing from the current database.\n",
                    c->out);
    }
    json_decref(cases);
    return status;
}
