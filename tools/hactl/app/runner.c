#include "tools/hactl/app/runner.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/names.h"
#include "base/text.h"
#include "tools/hactl/app/room.h"
#include "tools/hactl/backup/lock_table.h"
#include "tools/hactl/output/progress.h"

#define SHOW_EVERY_MS 1000
#define PRINT_EVERY 10 /* of those times, without a terminal */
/* A lost connection, a deadlock, a full or failing disk, a cancel request, and a shutdown. */
#define ENDS_THE_LOAD "08* 40* 53100 57* 58030"

/* clang-format off */
static const char *const FILLS_TABLE[] = {
    "COPY", "INSERT", "REFRESH", "SELECT pg_catalog . lo_open", "SELECT pg_catalog . lowrite",
    NULL};

/* The owner's path, and behind it each schema, because an application may set its own. */
static const char PATH_SQL[] =
    "SELECT concat_ws(',', " STAGING_OWNERS_PATH ", string_agg(quote_ident(nspname), ','))"
    " FROM pg_namespace WHERE nspname !~ '^pg_'";

/* The session's search_path may contain the application's schemas. */
#define EQ " OPERATOR(pg_catalog.=) "
static const char EMPTY_SQL[] =
    "SELECT pg_catalog.concat('BEGIN; TRUNCATE ONLY ', oid::pg_catalog.regclass)"
    " FROM pg_catalog.pg_class WHERE oid" EQ "pg_catalog.to_regclass($1) AND relkind" EQ "'r'"
    " AND NOT relhastriggers AND pg_catalog.pg_relation_size(oid)" EQ "0";
/* clang-format on */

static void
show_progress(struct runner *r)
{
    const struct app *app = r->staging->app;
    FILE *to = app->change.context->err;
    char text[PROGRESS_TEXT_MAX];

    if (r->shown_ms == 0) {
        r->shown_ms = client_now_ms();
    }
    if (client_now_ms() - r->shown_ms < SHOW_EVERY_MS) {
        return;
    }
    const int64_t begun_ms = client_now_ms();
    const int64_t bytes =
        sql_number(&app->control, SQL("SELECT pg_database_size($1::name)", r->staging->name));

    (void)snprintf(text,
                   sizeof text,
                   "Loaded %lld of about %lld MB",
                   (long long)(bytes >> 20),
                   (long long)(MAX(bytes, r->total_bytes) >> 20));
    if (r->total_bytes == 0) {
        (void)snprintf(text, sizeof text, "Loaded %lld MB", (long long)(bytes >> 20));
        room_check_members(app, bytes, bytes);
    }
    progress_show(to, text);
    if (isatty(fileno(to)) != 1 && r->n_shown++ % PRINT_EVERY == 0) {
        (void)fprintf(to, "%s\n", text);
    }
    /* With many tables the size takes long to measure, so it is measured less often. */
    r->shown_ms = client_now_ms() + 20 * (client_now_ms() - begun_ms);
}

void
runner_refuse_truncated(const struct runner *r)
{
    const struct sql *s = &r->staging->superuser;
    const int code = r->total_bytes == 0 ? HA_EINVAL : HA_EFAILED;

    if (sql_is_well(s) && r->script.is_too_long) {
        (void)err_set(s->err,
                      code,
                      "the dump has a statement that does not end within %d MB, which is the "
                      "limit. Look for a missing quote or semicolon, or create the dump with "
                      "pg_dump and without --inserts",
                      SCRIPT_STATEMENT_MAX_MB);
    } else if (sql_is_well(s)) {
        (void)err_set(s->err,
                      code,
                      "the dump is truncated, or contains a zero byte. Create or copy the dump "
                      "file again. If you edited it, check that its last statement ends with a "
                      "semicolon, and that you kept pg_dump's final comment");
    }
}

/* The dump's own settings say how the rest of it is to be divided. */
static void
follow_settings(struct runner *r)
{
    const struct sql *s = &r->staging->loader;
    const char *is_standard = PQparameterStatus(s->conn, "standard_conforming_strings");

    r->script.has_escapes = is_standard != NULL && strcmp(is_standard, "off") == 0;
    if (sql_is_well(s) && pg_valid_server_encoding_id(PQclientEncoding(s->conn)) == 0) {
        (void)err_set(s->err,
                      HA_EINVAL,
                      "the dump's encoding is not supported. Create the dump again with pg_dump "
                      "--encoding=UTF8");
    }
}

enum script_item
runner_next(struct runner *r)
{
    follow_settings(r);
    show_progress(r);
    pace_wait(&r->pace, &r->staging->app->control);
    const enum script_item item =
        sql_is_well(&r->staging->superuser) ? script_next(&r->script) : SCRIPT_END;

    if (item == SCRIPT_BROKEN) {
        runner_refuse_truncated(r);
        return SCRIPT_END;
    }
    statement_title(&r->script, r->title);
    r->is_copy = statement_begins(&r->script, "COPY") && statement_has(&r->script, "FROM stdin");
    r->fills_table = statement_is_one_of(&r->script, FILLS_TABLE);
    r->n_rows = 0;
    r->state[0] = '\0';
    return item;
}

void
runner_end(struct runner *r)
{
    progress_show(r->staging->app->change.context->err, "");
    free(r->script.text);
    free(r->path);
}

void
runner_read_path(struct runner *r, const struct sql *from)
{
    free(r->path);
    r->path = sql_text(from, SQL(PATH_SQL));
}

/* False behind the table's last row. */
static bool
read_rows(struct runner *r)
{
    const enum script_item item = script_next_rows(&r->script);
    const char *at = r->script.text;

    if (item == SCRIPT_BROKEN) {
        runner_refuse_truncated(r);
    }
    for (; item == SCRIPT_ROWS && (at = strchr(at, '\n')) != NULL; at++) {
        r->n_rows++;
    }
    show_progress(r);
    pace_wait(&r->pace, &r->staging->app->control);
    return item == SCRIPT_ROWS && sql_is_well(&r->staging->superuser);
}

static PGresult *
copy_rows(struct runner *r, const struct sql *s)
{
    while (read_rows(r) && PQputCopyData(s->conn, r->script.text, (int)r->script.len) == 1) {
    }
    (void)PQputCopyEnd(s->conn, r->script.rows == ROWS_OVER ? NULL : "the rows are incomplete");
    PGresult *result = PQgetResult(s->conn);

    PQclear(PQgetResult(s->conn));
    return result;
}

/* Frozen rows need no second write of each page when they are first read or vacuumed. PostgreSQL
 * freezes only in the transaction that has emptied the table, which would slow small tables down.
 */
static bool
begin_frozen_copy(struct runner *r, const struct sql *s)
{
    const struct script *script = &r->script;
    const size_t last = statement_has_at(script, 2, ".") ? 3 : 1;
    struct err failure = {0};
    const struct sql own = {s->conn, &failure};
    char table[4 * STATEMENT_VALUE_MAX];

    if (!r->is_copy || !statement_has_at(script, script->n_tokens - 2, "FROM stdin") ||
        PQtransactionStatus(s->conn) != PQTRANS_IDLE || !script_has_many_rows(script)) {
        return false;
    }
    (void)snprintf(table,
                   sizeof table,
                   "%.*s",
                   (int)(script->tokens[last].at + script->tokens[last].len - script->tokens[1].at),
                   script->text + script->tokens[1].at);
    sql_run_each(&own, &own, SQL(EMPTY_SQL, table));
    if (PQtransactionStatus(s->conn) == PQTRANS_INERROR) {
        sql_run(s, SQL("ROLLBACK"));
    }
    return PQtransactionStatus(s->conn) == PQTRANS_INTRANS;
}

/* The extended protocol takes one statement, however the text was divided. */
static PGresult *
execute(struct runner *r, const struct sql *s)
{
    const bool is_frozen = begin_frozen_copy(r, s);
    char *frozen = NULL;

    REQUIRE(!is_frozen ||
                asprintf(&frozen, "%.*s\n(FREEZE)", (int)r->script.len - 1, r->script.text) > 0,
            "there is memory");
    PGresult *result =
        PQexecParams(s->conn, is_frozen ? frozen : r->script.text, 0, NULL, NULL, NULL, NULL, 0);

    if (PQresultStatus(result) == PGRES_COPY_IN) {
        PQclear(result);
        result = copy_rows(r, s);
    }
    if (is_frozen) {
        sql_run(s, SQL("COMMIT")); /* after an error, this rolls back */
    }
    free(frozen);
    return result;
}

bool
runner_try(struct runner *r, const struct sql *s)
{
    if (!sql_is_well(s)) {
        return false;
    }
    PGresult *result = execute(r, s);
    const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
    const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const bool lacks_locks = lock_table_is_blamed(PQresultErrorField(result, PG_DIAG_MESSAGE_HINT));

    r->state[0] = '\0';
    if (state != NULL && message != NULL && PQstatus(s->conn) == CONNECTION_OK &&
        !names_contain(ENDS_THE_LOAD, state) && !lacks_locks) {
        (void)text_copy(r->state, sizeof r->state, state);
        (void)text_copy(r->message, sizeof r->message, message);
        PQclear(result);
        return false;
    }
    const bool was_well = sql_is_well(s);

    sql_take(s, result);
    if (was_well && !sql_is_well(s) && !lacks_locks) {
        const struct err why = *s->err;

        text_make_printable(r->title);
        (void)err_set(s->err, why.code, "%s, in the statement: %s", why.text, r->title);
    }
    return sql_is_well(s);
}

bool
runner_failed_with(const struct runner *r, const char *states)
{
    return r->state[0] != '\0' && names_contain(states, r->state) && r->script.rows == ROWS_AHEAD &&
           PQtransactionStatus(r->staging->loader.conn) == PQTRANS_IDLE;
}

/* The dump's names need its own search_path. But the function of a constraint or an index may
 * rely on the application's, and rows cannot be sent twice. */
bool
runner_try_with_path(struct runner *r, const struct sql *s)
{
    static const char SET_PATH[] = "SELECT pg_catalog.set_config('search_path', "
                                   "pg_catalog.concat($1::pg_catalog.text, $2::pg_catalog.text, "
                                   "$3::pg_catalog.text), false)";

    if (!r->is_copy || PQtransactionStatus(s->conn) == PQTRANS_INERROR) {
        const bool is_done = runner_try(r, s);

        if (!runner_failed_with(r, RUNNER_UNKNOWN_NAME " " RUNNER_NO_PRIVILEGE)) {
            return is_done;
        }
    }
    char *of_dump = sql_text(s, SQL("SHOW search_path"));

    sql_run(s, SQL(SET_PATH, of_dump, *of_dump != '\0' ? "," : "", r->path));
    const bool is_done = runner_try(r, s);

    if (PQtransactionStatus(s->conn) != PQTRANS_INERROR) {
        sql_run(s, SQL(SET_PATH, of_dump, "", ""));
    }
    free(of_dump);
    return is_done;
}

bool
runner_try_as_loader(struct runner *r, const char *owner)
{
    staging_become(r->staging, r->staging->name);
    const bool is_done = runner_try_with_path(r, &r->staging->loader);

    staging_give_to(r->staging, owner);
    return is_done;
}

/* No other session sees the attribute, because the same transaction takes it away again. */
bool
runner_try_as_superuser(struct runner *r, const char *owner)
{
    const struct sql *superuser = &r->staging->superuser;
    char *begin = sql_text(superuser,
                           SQL("SELECT format('BEGIN; ALTER ROLE %1$I SUPERUSER; SET LOCAL ROLE "
                               "%1$I', rolname) FROM pg_roles WHERE rolname = $1 AND NOT rolsuper "
                               "AND rolname !~ '^pg_'",
                               owner));
    bool is_done = false;

    if (*begin != '\0') {
        sql_run(superuser, SQL(begin));
        is_done = runner_try(r, superuser);
        sql_run(superuser, SQL(is_done ? "RESET ROLE" : "ROLLBACK"));
    }
    if (is_done) {
        sql_run_each(superuser,
                     superuser,
                     SQL("SELECT format('ALTER ROLE %I NOSUPERUSER; COMMIT', $1::text)", owner));
    }
    free(begin);
    return is_done && sql_is_well(superuser);
}

void
runner_skip_rows(struct runner *r)
{
    while (r->is_copy && read_rows(r)) {
    }
}

/* A dump has a COPY for each table of an extension, even if users have added no rows to it. */
void
runner_report_failure(struct runner *r)
{
    struct report *report = &r->staging->report;

    if (r->state[0] == '\0') {
        return;
    }
    runner_skip_rows(r);
    if (!r->is_copy) {
        report_add(
            report, r->fills_table ? REPORT_ROWS : REPORT_OBJECT, "%s: %s", r->title, r->message);
    } else if (r->n_rows > 0) {
        report_add(report,
                   REPORT_ROWS,
                   "%s, %lld row%s: %s",
                   r->title,
                   (long long)r->n_rows,
                   r->n_rows == 1 ? "" : "s",
                   r->message);
    }
}
