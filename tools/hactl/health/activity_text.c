#include "tools/hactl/health/activity_text.h"

#include <string.h>

#include "tools/hactl/common/picture.h"

#define ROWS_SHOWN 5
#define HOLDERS_SHOWN 3
#define STATEMENT_SHOWN 160
#define INDENT_MAX 6
#define LONG_S 10          /* from then on, a transaction gets the command that ends it */
#define NOTICEABLE_MS 1000 /* below it, statements get no advice, and a standby's are left out */
#define FREQUENT_CALLS 10
#define DATABASES_NAMED 3

struct printer {
    FILE *out;
    bool is_verbose;
};

struct span {
    char text[32];
};

static struct span
seconds_of(int64_t seconds)
{
    const char *unit = seconds < 120 ? "s" : seconds < 7200 ? "min" : "h";
    const int64_t unit_s = seconds < 120 ? 1 : seconds < 7200 ? 60 : 3600;
    struct span span;

    (void)snprintf(span.text, sizeof span.text, "%lld %s", (long long)(seconds / unit_s), unit);
    return span;
}

static struct span
span_of(int64_t ms)
{
    struct span span;

    (void)snprintf(span.text, sizeof span.text, "%lld ms", (long long)ms);
    return ms < 10000 ? span : seconds_of(ms / 1000);
}

static struct span
age_of(const json_t *row, const char *key)
{
    return seconds_of(picture_int(row, key));
}

static size_t
n_shown(const struct printer *p, const json_t *list, size_t most)
{
    return p->is_verbose || json_array_size(list) < most ? json_array_size(list) : most;
}

/* The agent shortens a very long list, and counts the rows that it omits. */
static void
print_rest(const struct printer *p, const json_t *parent, const char *key, size_t most)
{
    const json_t *list = json_object_get(parent, key);
    const size_t n_more = json_array_size(list) - n_shown(p, list, most) +
                          (size_t)picture_int(json_object_get(parent, "omitted"), key);

    if (n_more > 0) {
        (void)fprintf(p->out, "    ... and %zu more\n", n_more);
    }
}

static void
print_statement(const struct printer *p, int indent, const char *label, const json_t *row)
{
    const char *text = picture_text(row, "query");
    size_t len = p->is_verbose ? strlen(text) : strnlen(text, STATEMENT_SHOWN);

    while ((text[len] & 0xc0) == 0x80) {
        len--;
    }
    if (len > 0) {
        (void)fprintf(p->out,
                      "%*s%s%.*s%s\n",
                      indent,
                      "",
                      label,
                      (int)len,
                      text,
                      text[len] != 0 ? "..." : "");
    }
}

static void
print_command(const struct printer *p, const char *purpose, const json_t *row)
{
    if (picture_text(row, "command")[0] != '\0') {
        (void)fprintf(p->out, "    %s: %s\n", purpose, picture_command(row, "command"));
    }
}

static void
print_client(const struct printer *p, const json_t *row)
{
    const char *application = picture_text(row, "application");

    (void)fprintf(
        p->out, "role %s, database %s", picture_text(row, "role"), picture_text(row, "database"));
    if (application[0] != '\0') {
        (void)fprintf(p->out, ", application \"%s\"", application);
    }
}

static void
print_limit(const struct printer *p, const json_t *limit)
{
    const json_t *holders = json_object_get(limit, "holders");
    const long long used = picture_int(limit, "used");
    const long long allowed = picture_int(limit, "limit");
    const bool has_limit = json_is_integer(json_object_get(limit, "limit"));

    (void)fprintf(
        p->out, "  %s %s: %lld", picture_text(limit, "kind"), picture_text(limit, "name"), used);
    if (has_limit) {
        (void)fprintf(p->out,
                      " of %lld%s",
                      allowed,
                      picture_bool(limit, "is_reached") ? ", LIMIT REACHED" : "");
    }
    (void)fputc('\n', p->out);
    if (!p->is_verbose && (!has_limit || 2 * used < allowed) && used < 10) {
        return;
    }
    for (size_t i = 0; i < n_shown(p, holders, HOLDERS_SHOWN); i++) {
        const json_t *holder = json_array_get(holders, i);

        (void)fprintf(p->out,
                      "    %lld %s for up to %s (",
                      (long long)picture_int(holder, "count"),
                      picture_text(holder, "state"),
                      age_of(holder, "longest_s").text);
        print_client(p, holder);
        (void)fputs(")\n", p->out);
    }
    print_rest(p, limit, "holders", HOLDERS_SHOWN);
}

static void
print_connections(const struct printer *p, const json_t *server)
{
    const json_t *limits = json_object_get(server, "connections");
    const bool is_primary = picture_bool(server, "is_primary");

    for (size_t i = 0; i < json_array_size(limits); i++) {
        const json_t *limit = json_array_get(limits, i);
        const char *kind = picture_text(limit, "kind");

        if (strcmp(kind, "server") == 0) {
            (void)fprintf(p->out,
                          "%s (%s): %lld of %lld connections in use\n",
                          picture_text(server, "name"),
                          is_primary ? "primary" : "standby",
                          (long long)picture_int(limit, "used"),
                          (long long)picture_int(limit, "limit"));
        } else if (picture_int(limit, "used") > 0 &&
                   (strcmp(kind, "role") == 0 ||
                    json_is_integer(json_object_get(limit, "limit")))) {
            print_limit(p, limit);
        }
    }
    print_rest(p, server, "connections", SIZE_MAX);
}

static void
print_session(const struct printer *p, const json_t *session)
{
    const int64_t depth = picture_int(session, "depth");
    const int indent = 2 + 2 * (int)(depth < 0 || depth > INDENT_MAX ? INDENT_MAX : depth);
    const char *type = picture_text(session, "type");
    const char *state = picture_text(session, "state");
    const bool is_prepared = strcmp(type, "prepared") == 0;

    if (strcmp(type, "startup") == 0) {
        (void)fprintf(p->out, "%*sthe replay of a transaction of the primary\n", indent, "");
        return;
    }
    if (is_prepared) {
        (void)fprintf(p->out, "%*stransaction \"%s\" (", indent, "", picture_text(session, "gid"));
    } else {
        (void)fprintf(
            p->out, "%*sprocess %lld (", indent, "", (long long)picture_int(session, "pid"));
    }
    if (picture_text(session, "role")[0] != '\0') {
        print_client(p, session);
    } else {
        (void)fprintf(p->out, "%s, database %s", type, picture_text(session, "database"));
    }
    if (depth > 0) {
        (void)fprintf(p->out, "): waiting for a lock (%s)", picture_text(session, "wait"));
    } else {
        (void)fprintf(p->out, "): %s", state);
    }
    (void)fprintf(p->out, " for %s", age_of(session, "state_s").text);
    if (picture_int(session, "transaction_s") > picture_int(session, "state_s") + 1) {
        (void)fprintf(p->out, ", transaction open for %s", age_of(session, "transaction_s").text);
    }
    (void)fputc('\n', p->out);
    print_statement(p, indent + 4, strcmp(state, "active") == 0 ? "" : "last statement: ", session);
}

static const char *
purpose_of_ending(const json_t *session)
{
    return strcmp(picture_text(session, "type"), "prepared") == 0
               ? "To roll it back, unless another system has committed its part"
           : json_object_get(session, "depth") != NULL
               ? "To end the first session and roll back its transaction"
               : "To end it and roll back its transaction";
}

static void
print_queue(const struct printer *p, const json_t *queue)
{
    const json_t *sessions = json_object_get(queue, "sessions");

    for (size_t i = 0; i < n_shown(p, sessions, ROWS_SHOWN - 1); i++) {
        print_session(p, json_array_get(sessions, i));
    }
    print_rest(p, queue, "sessions", ROWS_SHOWN - 1);
    print_command(p, purpose_of_ending(json_array_get(sessions, 0)), queue);
}

static void
print_running(const struct printer *p, const json_t *session)
{
    print_session(p, session);
    if (picture_int(session, "transaction_s") >= LONG_S) {
        (void)fprintf(p->out,
                      "    Until it ends, it %s.\n",
                      strcmp(picture_text(session, "state"), "active") == 0
                          ? "competes with other statements for the processor and the disk"
                          : "keeps its locks, and vacuum cannot remove newer dead rows");
        print_command(p, purpose_of_ending(session), session);
    }
}

static void
print_total(const struct printer *p, const json_t *statement)
{
    const int64_t calls = picture_int(statement, "calls");
    const int64_t total_ms = picture_int(statement, "total_ms");

    (void)fprintf(p->out,
                  "  %s in %lld call%s, %s each (",
                  span_of(total_ms).text,
                  (long long)calls,
                  calls == 1 ? "" : "s",
                  span_of(calls > 0 ? total_ms / calls : 0).text);
    print_client(p, statement);
    (void)fputs(")\n", p->out);
    if (picture_text(statement, "query")[0] == '\0') {
        (void)fprintf(p->out, "      query ID %s\n", picture_text(statement, "query_id"));
    }
    print_statement(p, 6, "", statement);
}

static void
print_table(const struct printer *p, const json_t *table)
{
    (void)fprintf(p->out,
                  "  %s.%s (database %s): %lld dead and %lld live rows",
                  picture_text(table, "schema"),
                  picture_text(table, "table"),
                  picture_text(table, "database"),
                  (long long)picture_int(table, "dead_rows"),
                  (long long)picture_int(table, "live_rows"));
    if (json_is_integer(json_object_get(table, "vacuumed_ago_s"))) {
        (void)fprintf(p->out, ", last vacuumed %s ago", age_of(table, "vacuumed_ago_s").text);
    }
    (void)fputs(picture_bool(table, "is_autovacuum_off") ? "; autovacuum is off for this table\n"
                                                         : "\n",
                p->out);
    print_command(p, "To vacuum it, which does not block the application", table);
}

/* On a standby, an empty section is left out. */
static void
print_section(const struct printer *p,
              const json_t *server,
              const char *key,
              const char *title,
              void (*print_row)(const struct printer *p, const json_t *row))
{
    const json_t *list = json_object_get(server, key);

    if (json_array_size(list) == 0 && !picture_bool(server, "is_primary")) {
        return;
    }
    (void)fprintf(p->out, "\n%s:%s\n", title, json_array_size(list) == 0 ? " none" : "");
    for (size_t i = 0; i < n_shown(p, list, ROWS_SHOWN); i++) {
        print_row(p, json_array_get(list, i));
    }
    print_rest(p, server, key, ROWS_SHOWN);
}

/* A statement that ran only a few times, such as a migration, is no reason for an index. Neither is
 * one that takes less than a millisecond. */
static bool
shows_frequent_slow_statement(const struct printer *p, const json_t *statements)
{
    for (size_t i = 0; i < n_shown(p, statements, ROWS_SHOWN); i++) {
        const json_t *statement = json_array_get(statements, i);
        const int64_t calls = picture_int(statement, "calls");
        const int64_t total_ms = picture_int(statement, "total_ms");

        if (calls >= FREQUENT_CALLS && total_ms >= NOTICEABLE_MS && total_ms >= calls &&
            picture_text(statement, "query")[0] != '\0') {
            return true;
        }
    }
    return false;
}

static void
print_statistics(const struct printer *p, const json_t *server)
{
    const json_t *statements = json_object_get(server, "statements");
    char title[128] = "Statements that took most time since PostgreSQL started";

    if (!picture_bool(server, "is_primary") && !p->is_verbose &&
        picture_int(json_array_get(statements, 0), "total_ms") < NOTICEABLE_MS) {
        return;
    }
    if (json_is_integer(json_object_get(server, "statistics_reset_ago_s"))) {
        (void)snprintf(title,
                       sizeof title,
                       "Statements that took most time since Hawser reset the statistics %s ago",
                       age_of(server, "statistics_reset_ago_s").text);
    }
    print_section(p, server, "statements", title, print_total);
    if (picture_bool(server, "are_texts_too_large")) {
        (void)fputs(
            "  The texts of the statements are not shown, because together they take more "
            "than 20 MB.\n  See docs/guide/slow.md#if-the-texts-of-statements-are-missing\n",
            p->out);
    }
    if (shows_frequent_slow_statement(p, statements)) {
        (void)fputs("  A statement that is both frequent and slow usually lacks an index. Run "
                    "EXPLAIN on it.\n  If the plan shows Seq Scan on a large table, create an "
                    "index for its WHERE clause.\n  See docs/guide/slow.md\n",
                    p->out);
    }
}

/* Returns how many entries, from `first` on, are databases that were not read for one reason. */
static size_t
count_alike(const json_t *unread, size_t first)
{
    const char *why = picture_text(json_array_get(unread, first), "why");
    size_t end = first;

    while (picture_text(json_array_get(unread, end), "database")[0] != '\0' &&
           strcmp(picture_text(json_array_get(unread, end), "why"), why) == 0) {
        end++;
    }
    return end - first;
}

static void
print_unread(const struct printer *p, const json_t *server)
{
    const json_t *unread = json_object_get(server, "unread");

    for (size_t i = 0; i < json_array_size(unread);) {
        const json_t *entry = json_array_get(unread, i);
        const size_t n = count_alike(unread, i);
        const size_t n_named = p->is_verbose || n < DATABASES_NAMED ? n : DATABASES_NAMED;

        (void)fprintf(p->out, "Could not read the %s", picture_text(entry, "what"));
        for (size_t k = 0; k < n_named; k++) {
            (void)fprintf(p->out,
                          "%s%s",
                          k > 0   ? ", "
                          : n > 1 ? " of the databases "
                                  : " of the database ",
                          picture_text(json_array_get(unread, i + k), "database"));
        }
        if (n_named < n) {
            (void)fprintf(p->out, " and %zu more", n - n_named);
        }
        (void)fprintf(p->out, ": %s\n", picture_text(entry, "why"));
        i += n > 0 ? n : 1;
    }
    print_rest(p, server, "unread", SIZE_MAX);
}

static void
print_server(const struct printer *p, const json_t *server)
{
    print_connections(p, server);
    print_section(
        p, server, "queues", "Blocked sessions, below the one that blocks them", print_queue);
    print_section(
        p, server, "running", "Longest running statements and transactions", print_running);
    if (picture_bool(server, "has_statistics")) {
        print_statistics(p, server);
    }
    print_section(p, server, "tables", "Tables whose vacuum is overdue", print_table);
    print_unread(p, server);
}

void
activity_text_print(const struct context *c, const json_t *servers)
{
    const struct printer p = {.out = c->out, .is_verbose = c->options.is_verbose};
    const char *enable = "";

    for (size_t i = 0; i < json_array_size(servers); i++) {
        const json_t *server = json_array_get(servers, i);

        (void)fputs(i > 0 ? "\n" : "", p.out);
        if (picture_text(server, "error")[0] != '\0') {
            (void)fprintf(p.out,
                          "%s: its activity is not known: %s\n",
                          picture_text(server, "name"),
                          picture_text(server, "error"));
        } else {
            print_server(&p, server);
            enable = enable[0] != '\0' ? enable : picture_command(server, "enable_command");
        }
    }
    if (enable[0] != '\0') {
        (void)fprintf(p.out,
                      "\nQuery statistics are not turned on. To record which statements take the "
                      "most time, and to log slow statements and lock waits, run this command, "
                      "which restarts the servers one at a time:\n  %s\n",
                      enable);
    }
}
