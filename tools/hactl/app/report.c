#include "tools/hactl/app/report.h"

#include <stdlib.h>

#include "base/command_name.h"
#include "base/text.h"
#include "tools/hactl/common/printable.h"

#define LINES_MAX 1000    /* of each kind */
#define ANSWER_MS 3600000 /* after a long load, the user may not be looking */

/* clang-format off */
/* Only sizes are read, because planning a query could run the application's functions. A
 * framework's structure file fills its table of migrations, so such a table does not count. */
static const char HAS_ROWS_SQL[] =
    "SELECT FROM pg_class c WHERE oid >= 16384 AND relkind = 'r' AND relname !~* 'migrations?$'"
    " AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid) = (c.tableoid, c.oid)"
    "  AND deptype = 'e') AND pg_relation_size(oid) > 0 LIMIT 1";
/* clang-format on */

void
report_add(struct report *report, enum report_kind kind, const char *fmt, ...)
{
    char line[2 * HA_ERR_TEXT_MAX];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(line, sizeof line, named_format(fmt), args);
    va_end(args);
    json_t *text = json_string(line);

    if (text == NULL) { /* it is not UTF-8 */
        text_make_printable(line);
    }
    json_decref(text);
    if (report->lines[kind] == NULL) {
        report->lines[kind] = json_object();
    }
    const json_int_t n = json_integer_value(json_object_get(report->lines[kind], line));

    if (n > 0 || json_object_size(report->lines[kind]) < LINES_MAX) {
        (void)json_object_set_new(report->lines[kind], line, json_integer(n + 1));
    }
    report->n_added[kind]++;
}

void
report_add_answer(struct report *report, const struct sql *s, const char *const *statement)
{
    char *text = sql_text(s, statement);

    if (*text != '\0') {
        report_add(report, REPORT_DIFFERENCE, "%s", text);
    }
    free(text);
}

void
report_print(struct report *report, FILE *to)
{
    static const char *const HEADINGS[REPORT_KINDS] = {
        "The new database differs from the original in these ways:",
        "These statements failed, so the new database lacks what they create or change:",
        "These rows could not be loaded, so they are MISSING from the new database:"};

    for (int kind = 0; kind < REPORT_KINDS; kind++) {
        json_t *lines = printable_copy(report->lines[kind]);
        json_int_t n_unlisted = (json_int_t)report->n_added[kind];
        const json_t *count;
        const char *line;

        if (lines == NULL) {
            continue;
        }
        (void)fprintf(to, "%s\n", HEADINGS[kind]);
        json_object_foreach(lines, line, count)
        {
            const json_int_t n = json_integer_value(count);

            (void)(n > 1 ? fprintf(to, "- %s (%lld times)\n", line, n)
                         : fprintf(to, "- %s\n", line));
            n_unlisted -= n;
        }
        if (n_unlisted > 0) {
            (void)fprintf(to, "- and %lld more\n", n_unlisted);
        }
        json_decref(lines);
        json_decref(report->lines[kind]);
        report->lines[kind] = NULL;
    }
}

/* A database that cannot be read has none. */
static bool
has_rows(const struct app *app, const char *database)
{
    struct err ignored = app->err;
    struct sql_server server = app->primary;

    server.err = &ignored;
    struct sql s = sql_open(&server, database);
    const bool has_some = sql_has_row(&s, SQL(HAS_ROWS_SQL));

    sql_close(&s);
    return has_some;
}

static void
confirm_failures(const struct report *report, struct app *app)
{
    const struct context *c = app->change.context;
    const size_t n = report->n_added[REPORT_OBJECT] + report->n_added[REPORT_ROWS];

    if (n == 0 || c->options.app.allows_errors || app->err.code != HA_OK) {
        return;
    }
    if (change_asks(c)) {
        app_confirm(app, "Replace the live database with this incomplete one?");
        return;
    }
    (void)err_set(&app->err,
                  report->lacks_extension ? HA_EINVAL : HA_EREFUSED,
                  "the new database is incomplete, because %zu statement%s failed (see the list "
                  "above). To use it anyway, add --allow-errors to the command",
                  n,
                  n == 1 ? "" : "s");
}

void
report_confirm(struct report *report, struct app *app, const char *other)
{
    FILE *to = app->change.context->err;

    report_print(report, to);
    app->change.until_ms += ANSWER_MS;
    confirm_failures(report, app);
    if (!has_rows(app, other) && has_rows(app, app->name)) {
        named_fprintf(to,
                      "hactl: warning: the new database has no rows, but it replaces %s, which has "
                      "some. A dump made with --schema-only and a framework's structure file "
                      "contain no rows.\n",
                      app->name);
        app_confirm(app, "Replace the live database with this empty one?");
    }
}
