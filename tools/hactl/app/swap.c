#include "tools/hactl/app/swap.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/quote.h"
#include "tools/hactl/app/reader.h"

#define N_TRIES 3
#define ACCESS_MARK "hawser.former_access" /* JSON, with the OIDs of the owner and the grantees */

/* clang-format off */
static const char OBSTACLES_SQL[] =
    "SELECT format('the database %s has the %s, which cannot move to the new database."
    " Remove it first',"
    " $1::name, what) FROM ("
    " SELECT 'replication slot ' || slot_name, database FROM pg_replication_slots"
    " UNION ALL SELECT 'prepared transaction ' || gid, database FROM pg_prepared_xacts"
    " UNION ALL SELECT 'subscription ' || subname, datname"
    "  FROM pg_subscription JOIN pg_database d ON d.oid = subdbid"
    ") found (what, database) WHERE database = $1";

/* A cast to name cuts a text at a whole character, and at 63 bytes. Swaps can share a second. */
static const char NAME_SQL[] =
    "SELECT name FROM pg_database, generate_series(now(), now() + '1 min', '1 s') moment,"
    " concat('_', $2::text, to_char(moment AT TIME ZONE 'UTC', '_YYYYMMDD_HH24MISS')) suffix,"
    " concat(substr((suffix || datname)::name, length(suffix) + 1), suffix) name"
    " WHERE datname = $1 AND name NOT IN (SELECT datname FROM pg_database) ORDER BY moment";

static const char IS_LOCKED_SQL[] =
    "SELECT FROM pg_locks JOIN pg_database d ON (classid, objid) = (d.tableoid, d.oid)"
    " WHERE datname = $1 AND mode = 'AccessExclusiveLock' AND granted";

static const char END_SESSIONS_SQL[] =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1 AND pid <> $2";

/* No number is given out twice: it may be on an invoice by now. */
static const char SEQUENCES_SQL[] =
    "SELECT coalesce(json_object_agg(format('%I.%I', schemaname, sequencename), last_value), '{}')"
    " FROM pg_sequences";
/* $2 has the values to which they were advanced before. */
static const char ADVANCE_SQL[] =
    "SELECT string_agg(format('SELECT setval(%1$L, %2$L) FROM %1$s WHERE last_value %3$s %2$L',"
    "  key, value, CASE WHEN increment_by > 0 THEN '<=' ELSE '>=' END), ';')"
    " FROM (SELECT *, row_number() OVER () / 200 AS piece FROM"
    "  (SELECT * FROM json_each_text($1) EXCEPT SELECT * FROM json_each_text($2)) changed) live"
    " JOIN pg_sequence ON seqrelid = to_regclass(key), coalesce(seqincrement) increment_by"
    " WHERE NOT seqcycle AND value::int8 BETWEEN seqmin AND seqmax GROUP BY piece";
static const char AHEAD_SQL[] =
    "SELECT 'These sequences continue from their values in the live database, so that no number"
    " is used twice: ' || array_to_string((array_agg(key ORDER BY key))[:10], ', ') ||"
    " CASE WHEN count(*) > 10 THEN format(' and %s more', count(*) - 10) ELSE '' END"
    " FROM pg_sequences JOIN json_each_text($1) ON key = format('%I.%I', schemaname, sequencename)"
    " WHERE NOT cycle AND value::int8 BETWEEN min_value AND max_value AND coalesce(CASE"
    "  WHEN increment_by > 0 THEN last_value < value::int8 ELSE last_value > value::int8 END, true)";

/* The superuser takes the database $1, and no other role can connect to it any more. */
static const char CLOSE_SQL[] =
    "SELECT format('ALTER DATABASE %1$I SET " ACCESS_MARK " = %2$L;"
    "  ALTER DATABASE %1$I OWNER TO CURRENT_USER; REVOKE ALL ON DATABASE %1$I FROM %3$s CASCADE',"
    " datname, json_build_object('owner', datdba, 'grants',"
    "  coalesce(json_agg(a) FILTER (WHERE grantee IS NOT NULL), '[]')),"
    " coalesce(string_agg(DISTINCT nullif(grantee, 0)::regrole::text, ', ') || ', ', '') || 'PUBLIC')"
    " FROM pg_database LEFT JOIN aclexplode(coalesce(datacl, acldefault('d', datdba))) a ON true"
    " WHERE datname = $1 GROUP BY datname, datdba";

/* A staging database goes from its holder to the application, and a kept one gets its owner and
 * its grants back. A database that a release before 0.7.0 has kept was never closed. */
static const char OPEN_SQL[] =
    "SELECT format('ALTER DATABASE %I OWNER TO %s', datname, role.oid::regrole),"
    " (SELECT format('REVOKE ALL ON DATABASE %I FROM %s', datname, role.oid::regrole)"
    "  WHERE mark IS NOT NULL),"
    " (SELECT string_agg(format('GRANT %s ON DATABASE %I TO %s %s', privilege_type, datname,"
    "   coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'),"
    "   CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END), ';')"
    "  FROM json_to_recordset(mark->'grants') g (grantee oid, privilege_type text, is_grantable bool)"
    "  WHERE privilege_type IN ('CONNECT', 'CREATE', 'TEMPORARY')"
    "  AND (grantee = 0 OR grantee IN (SELECT oid FROM pg_roles)))"
    " FROM pg_database d LEFT JOIN LATERAL (SELECT substr(s, strpos(s, '=') + 1)::json"
    "  FROM pg_db_role_setting, unnest(setconfig) s WHERE setdatabase = d.oid AND setrole = 0"
    "  AND starts_with(s, '" ACCESS_MARK "=')) m (mark) ON true"
    " JOIN pg_roles role ON role.oid = coalesce((mark->>'owner')::oid, " STAGING_OWNER ")"
    " WHERE datname = $1";

static const char MARK_SQL[] =
    "SELECT format('ALTER DATABASE %I RESET %s', datname, name)"
    "  FROM pg_database d JOIN pg_db_role_setting ON setdatabase = d.oid AND setrole = 0,"
    "  unnest(setconfig) setting, split_part(setting, '=', 1) name WHERE datname = $1"
    "  AND name IN ('hawser.former_name', '" ACCESS_MARK "', '" STAGING_MARK "',"
    "   'timescaledb.restoring')"
    " UNION ALL SELECT format('ALTER DATABASE %I SET hawser.former_name = %L', $2::text, $1)"
    "  WHERE $2 <> ''";

/* Only a superuser can create a function in C, and its OID can mean no other function. */
static const char TIMESCALE_SQL[] =
    "SELECT oid FROM pg_proc WHERE proname = 'restart_background_workers' AND pronargs = 0"
    " AND probin ~ '/timescaledb'";
/* clang-format on */

struct swap {
    struct sql control;
    struct sql watcher;
    struct sql live; /* with an error of its own, because that database may be damaged */
    struct sql other;
    char *advanced; /* the values of the sequences before the lock */
};

void
swap_check(const struct app *app)
{
    sql_refuse(&app->control, SQL(OBSTACLES_SQL, app->name));
}

/* False if there was none. */
static bool
end_sessions(const struct sql *s, const char *database, int spared_pid)
{
    char pid[16];

    (void)snprintf(pid, sizeof pid, "%d", spared_pid);
    return sql_has_row(s, SQL(END_SESSIONS_SQL, database, pid));
}

static char *
read_sequences(const struct sql *live)
{
    char *values = sql_text(live, SQL(SEQUENCES_SQL));

    if (*values == '\0') {
        free(values);
        return MUST(strdup("{}"));
    }
    return values;
}

void
swap_report_sequences(const struct sql *live, struct staging *staging)
{
    struct err ignored = *live->err;
    char *values = read_sequences(&(struct sql){live->conn, &ignored});

    report_add_answer(&staging->report, &staging->superuser, SQL(AHEAD_SQL, values));
    free(values);
}

/* This runs before the lock and again under it, so logins wait only for those that have changed. */
static void
advance_sequences(struct swap *s)
{
    char *values = read_sequences(&s->live);

    sql_run_each(
        &s->other, &s->other, SQL(ADVANCE_SQL, values, s->advanced != NULL ? s->advanced : "{}"));
    free(s->advanced);
    s->advanced = values;
}

/* The swap has ended TimescaleDB's scheduler, and only this call starts one again. */
static void
restart_jobs(const struct app *app)
{
    struct err ignored = {0};
    struct sql_server server = app->primary;
    int result[2];
    int len;

    server.err = &ignored;
    struct sql s = sql_open(&server, app->name);
    const int64_t function = sql_number(&s, SQL(TIMESCALE_SQL));

    if (function != 0) {
        PQclear(PQfn(s.conn, (int)function, result, &len, 0, NULL, 0));
    }
    sql_close(&s);
}

/* The statement takes its lock, and then waits five seconds for the sessions to end. Our own one in
 * the live database goes last, when no other can draw a number any more. */
static void
rename_database(struct swap *s, const char *from, const char *to)
{
    char *text = sql_text(
        &s->watcher,
        SQL("SELECT format('ALTER DATABASE %I RENAME TO %I', $1::text, $2::text)", from, to));
    PGconn *conn = s->control.conn;

    if (sql_is_well(&s->control) && PQsendQuery(conn, text) != 1) {
        sql_take(&s->control, NULL);
    }
    while (sql_is_well(&s->watcher) && PQconsumeInput(conn) == 1 && PQisBusy(conn) == 1) {
        const bool is_locked = sql_has_row(&s->watcher, SQL(IS_LOCKED_SQL, from));

        if (!end_sessions(&s->watcher, from, PQbackendPID(s->live.conn)) && is_locked &&
            s->live.conn != NULL) {
            advance_sequences(s);
            sql_close(&s->live);
        }
        sql_run(&s->watcher, SQL("SELECT pg_sleep(0.005)"));
    }
    for (PGresult *r; (r = PQgetResult(conn)) != NULL;) {
        sql_take(&s->control, r);
    }
    free(text);
}

/* Leaves the transaction open, or rolls it back. */
static void
rename_both(const struct app *app, const char *other, const char *former)
{
    struct err of_live = {0};
    struct sql_server apart = app->primary;
    struct swap s = {.control = app->control, .watcher = sql_open(&app->primary, "postgres")};

    apart.err = &of_live;
    sql_run(&s.control, SQL("BEGIN; SET LOCAL lock_timeout = '10s'"));
    if (*former != '\0') {
        s.other = sql_open(&app->primary, other);
        s.live = sql_open(&apart, app->name);
        advance_sequences(&s);
        rename_database(&s, app->name, former);
        free(s.advanced);
        sql_close(&s.live);
        sql_close(&s.other);
    }
    rename_database(&s, other, app->name);
    sql_run_each(&s.control, &s.control, SQL(OPEN_SQL, app->name));
    sql_run_each(&s.control, &s.control, SQL(MARK_SQL, app->name, former));
    if (*former != '\0') {
        reader_shut_out(app, former);
        sql_run_each(&s.control, &s.control, SQL(CLOSE_SQL, former));
    }
    sql_close(&s.watcher);
    if (!sql_is_well(&s.control)) {
        PQclear(PQexec(s.control.conn, "ROLLBACK"));
    }
    if (sql_is_well(&s.control) && of_live.code != HA_OK) {
        named_fprintf(
            app->change.context->err,
            "hactl: note: the sequences also return to their old values, so new rows might get IDs "
            "that were used before. The current values cannot be read: %s\n",
            of_live.text);
    }
}

char *
swap_in(const struct app *app, const char *other, const char *why)
{
    struct err *err = app->primary.err;
    char *former = sql_text(&app->control, SQL(NAME_SQL, app->name, why));

    swap_check(app);
    reader_admit(app, other);
    /* On a busy machine, a session may take longer to end than the server waits. */
    for (int n = 1; err->code == HA_OK; n++) {
        rename_both(app, other, former);
        if (err->code == HA_OK || n == N_TRIES || PQstatus(app->control.conn) != CONNECTION_OK) {
            break;
        }
        *err = (struct err){0};
    }
    if (err->code != HA_OK) {
        return former;
    }
    sql_run(&app->control, SQL("COMMIT"));
    if (err->code != HA_OK) {
        (void)err_set(err,
                      HA_EUNKNOWN,
                      "the connection to the primary failed during the last step, so the databases "
                      "were either swapped completely or not at all. No data was deleted. Check "
                      "which data the database contains now");
        return former;
    }
    restart_jobs(app);
    if (*former != '\0') {
        /* A session that is missed here ends at its next read (fence/ha_fence/standby/fresh.c). */
        app_run_on_standbys(app,
                            SQL("SELECT FROM pg_database WHERE datname = $1", former),
                            SQL(END_SESSIONS_SQL, former, "0"));
    }
    return former;
}

void
swap_tell(struct app *app, const char *state, char *take_former)
{
    const int len = snprintf(app->done,
                             sizeof app->done,
                             "%s %s\nIf the application is running, restart it now. It may have "
                             "cached the IDs of data types, which have changed.",
                             app->name,
                             state);

    if (*take_former != '\0') {
        named_snprintf(
            app->done + len,
            sizeof app->done - (size_t)len,
            "\nThe previous database is kept as %s, and uses disk space on every member.\n"
            "To drop it, run `hactl app restore %s --finish`.%s",
            take_former,
            quote_shell(app->name).text,
            app->change.context->options.upgrade.is_undo
                ? ""
                : "\nTo switch back to it, run that command with --undo instead of --finish.");
    }
    free(take_former);
}
