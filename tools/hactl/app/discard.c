#include "tools/hactl/app/discard.h"

#include <poll.h>
#include <stdlib.h>

#include "base/command_name.h"
#include "base/quote.h"
#include "tools/hactl/app/pace.h"

#define LOOK_MS 500
#define REPORT_AFTER_MS 2000
#define BLOCKED_MAX_MS 30000

/* clang-format off */
static const char IS_LARGE_SQL[] =
    "SELECT FROM pg_class WHERE oid >= 16384 HAVING count(*) > 500 OR sum(relpages) > 2^15";

/* A piece has 20 tables, or about 256 MB. Partitions and children go before their parents. */
static const char PIECES_SQL[] =
    "SELECT format('DROP %s IF EXISTS %s CASCADE', kind, string_agg(name, ','))"
    " FROM (SELECT oid::regclass::text AS name, relhassubclass, relkind,"
    "  CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'SEQUENCE' END"
    "   AS kind, floor(sum(greatest(relpages, 2^15 / 20)) OVER (ORDER BY oid DESC) / 2^15) AS piece"
    "  FROM pg_class c WHERE oid >= 16384 AND relkind IN ('r', 'm', 'S') AND relpersistence <> 't'"
    "  AND NOT EXISTS (SELECT FROM pg_depend WHERE (classid, objid) = (c.tableoid, c.oid)"
    "   AND deptype IN ('e', 'a', 'i') AND (deptype = 'e' OR relkind = 'S'))) t"
    " GROUP BY relhassubclass, relkind, kind, piece"
    " ORDER BY relhassubclass, relkind = 'S', piece";

/* No event trigger fires, and no other session holds a lock. */
static const char PREPARE_SQL[] =
    "SET session_replication_role = replica; SET synchronous_commit = off; SET jit = off;"
    "SET lock_timeout = '1s'; SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
    " WHERE datname = current_database() AND pid <> pg_backend_pid()";

static const char DROP_SQL[] =
    "SELECT format('DROP DATABASE %I WITH (FORCE)', datname) FROM pg_database WHERE datname = $1";
static const char IS_BLOCKED_SQL[] =
    "SELECT FROM pg_stat_activity WHERE pid = $1::int AND wait_event = 'ProcSignalBarrier'";
static const char BLOCKERS_SQL[] =
    "SELECT 'Waiting up to 30 seconds to drop an unused database, until every server process has"
    " answered' || coalesce('. The client reads nothing from these processes: ' ||"
    " string_agg(pid::text, ', '), '') FROM pg_stat_activity WHERE wait_event = 'ClientWrite'";
/* clang-format on */

void
discard_tables(const struct app *app, const char *database)
{
    struct err ignored = {0};
    struct sql_server server = app->primary;
    const struct sql control = {app->control.conn, &ignored};

    if (!pace_has_standbys(&control) ||
        !sql_has_row(&control, SQL("SELECT FROM pg_database WHERE datname = $1", database))) {
        return;
    }
    server.err = &ignored;
    struct sql s = sql_open(&server, database);

    if (sql_has_row(&s, SQL(IS_LARGE_SQL))) {
        sql_run(&s, SQL(PREPARE_SQL));
        pace_run_each(&s, &control, PIECES_SQL);
    }
    sql_close(&s);
}

/* Returns whether the statement was cancelled. */
static bool
watch_drop(const struct app *app, const struct sql *control, const struct sql *watcher)
{
    int64_t blocked_ms = 0;
    char pid[16];

    (void)snprintf(pid, sizeof pid, "%d", PQbackendPID(control->conn));
    while (sql_is_well(watcher) && PQconsumeInput(control->conn) == 1 &&
           PQisBusy(control->conn) == 1 && blocked_ms < BLOCKED_MAX_MS) {
        if (poll(&(struct pollfd){.fd = PQsocket(control->conn), .events = POLLIN}, 1, LOOK_MS) !=
                0 ||
            !sql_has_row(watcher, SQL(IS_BLOCKED_SQL, pid))) {
            continue;
        }
        blocked_ms += LOOK_MS;
        if (blocked_ms == REPORT_AFTER_MS) {
            sql_print(watcher, app->change.context->err, SQL(BLOCKERS_SQL));
        }
    }
    return blocked_ms >= BLOCKED_MAX_MS &&
           sql_has_row(watcher, SQL("SELECT pg_cancel_backend($1::int)", pid));
}

void
discard_database(const struct app *app, const struct sql *control, const char *database)
{
    char *drop = sql_text(control, SQL(DROP_SQL, database));
    struct err ignored = {0};
    struct sql_server server = app->primary;

    if (*drop == '\0') {
        free(drop);
        return;
    }
    server.err = &ignored;
    struct sql watcher = sql_open(&server, "postgres");

    if (PQsendQuery(control->conn, drop) != 1) {
        sql_take(control, NULL);
    }
    if (watch_drop(app, control, &watcher)) {
        named_fprintf(app->change.context->err,
                      "hactl: warning: the unused database %s still takes disk space. To drop it "
                      "later, run: hactl app restore %s --finish\n",
                      database,
                      quote_shell(app->name).text);
    }
    for (PGresult *r; (r = PQgetResult(control->conn)) != NULL;) {
        sql_take(control, r);
    }
    sql_close(&watcher);
    free(drop);
}
