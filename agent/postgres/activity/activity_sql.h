/*
 * activity_sql.h - the questions of pg_activity.c, each with the keys of its columns.
 *
 * They read only catalogs and statistics, so they take no lock on an application's tables.
 * activity_rows.h explains the keys.
 */
#ifndef HA_POSTGRES_ACTIVITY_SQL_H
#define HA_POSTGRES_ACTIVITY_SQL_H

#include "agent/postgres/sql/pg_sql.h"
#include "fence/pooled_mark.h"

/* clang-format off */
#define TEXT "::pg_catalog.text"
#define SINCE(time) "pg_catalog.date_part('epoch', pg_catalog.now()" SQL_OP("-") time ")::bigint"
#define SETTING(name) "pg_catalog.current_setting('" name "')"
#define ENCODING "pg_catalog.getdatabaseencoding()"

/* Each connection begins with this. With SQL_ASCII the server converts nothing, so no name or
 * statement can make a question fail. */
#define PRELUDE \
    "SET statement_timeout = '4s'; SET lock_timeout = '100ms'; SET work_mem = '4MB';" \
    "SET client_encoding = 'SQL_ASCII';"

/* Each connection sets this to the name of the one database or role that is wanted, or to ''. */
#define CHOSEN_NAME "ha_fence.top_statements_of"

#define LOCKED_OBJECT \
    "ROW(locktype, database, relation, page, tuple, transactionid, classid, objid, objsubid)" TEXT

/* pg_blocking_pids() returns 0 for any prepared transaction. Of those that have locked the object,
 * this finds the one with the strongest lock. */
#define PREPARED_BLOCKER \
    "(SELECT p.transaction" TEXT " FROM l w, l h, l x, pg_catalog.pg_prepared_xacts p" \
    " WHERE (w.pid" SQL_EQ "a.pid) AND h.pid IS NULL AND (h.object" SQL_EQ "w.object)" \
    " AND x.pid IS NULL AND (x.virtualtransaction" SQL_EQ "h.virtualtransaction)" \
    " AND (x.transactionid" SQL_EQ "p.transaction) ORDER BY pg_catalog.array_position(ARRAY[" \
    " 'AccessExclusiveLock', 'ExclusiveLock', 'ShareRowExclusiveLock', 'ShareLock'," \
    " 'ShareUpdateExclusiveLock', 'RowExclusiveLock', 'RowShareLock'], h.mode), p.prepared LIMIT 1)"

/* The cost of pg_blocking_pids() grows with the square of a queue's length. So only the 100 oldest
 * sessions that wait for the same lock are looked up, and the others are put behind the oldest. */
#define WAITERS \
    "(SELECT l.pid AS waiter, pg_catalog.row_number() OVER same AS place," \
    " pg_catalog.first_value(l.pid) OVER same AS oldest" \
    " FROM l JOIN pg_catalog.pg_stat_activity s ON s.pid" SQL_EQ "l.pid" \
    " WINDOW same AS (PARTITION BY object, mode ORDER BY xact_start))"
#define BLOCKERS \
    "CASE WHEN place" SQL_GT "100 THEN oldest" TEXT \
    " ELSE pg_catalog.array_to_string((pg_catalog.pg_blocking_pids(pid))[1:16], ' ') END"

/* track_activity_query_size allows a megabyte for each session. */
#define QUERY_BEGINNING "pg_catalog.left(query, 2000)"

/* The oldest transaction comes first. A prepared one has its ID, negated, instead of a pid. */
#define SESSIONS_KEYS \
    "@ #pid role database application state type wait_type wait " \
    "#transaction_s #state_s began blockers #prepared_blocker gid @ $query"
#define SESSIONS_SQL(query) \
    "WITH l AS MATERIALIZED (SELECT *, " LOCKED_OBJECT " AS object FROM pg_catalog.pg_locks" \
    " WHERE pid IS NULL OR NOT granted), waiters AS MATERIALIZED " WAITERS \
    " SELECT " ENCODING ", pid::bigint, usename, a.datname, application_name," \
    " CASE WHEN (state" SQL_EQ "'idle') AND (pg_catalog.starts_with(query, '" POOLED_MARK "')" \
    "  OR pg_catalog.starts_with(query, '" KEPT_MARK "')) THEN 'unused in a gateway' ELSE state END," \
    " backend_type, wait_event_type, wait_event, " SINCE("xact_start") ", " SINCE("state_change") "," \
    " pg_catalog.btrim(pg_catalog.to_json(coalesce(xact_start, backend_start))" TEXT ", '\"')," \
    " CASE WHEN wait_event_type" SQL_EQ "'Lock' THEN " BLOCKERS " END," \
    " CASE WHEN (wait_event_type" SQL_EQ "'Lock') AND (coalesce(place, 0)" SQL_OP("<=") "100)" \
    "  AND EXISTS (SELECT FROM pg_catalog.pg_prepared_xacts) THEN " PREPARED_BLOCKER " END," \
    " NULL, pg_catalog.pg_encoding_to_char(d.encoding), " query \
    " FROM pg_catalog.pg_stat_activity a LEFT JOIN pg_catalog.pg_database d ON d.oid" SQL_EQ "datid" \
    " LEFT JOIN waiters ON waiter" SQL_EQ "pid" \
    " WHERE pid" SQL_NE "pg_catalog.pg_backend_pid()" \
    " UNION ALL SELECT " ENCODING "," SQL_OP("-") "(transaction" TEXT "::bigint), owner, database," \
    " '', 'prepared', 'prepared', NULL, NULL, " SINCE("prepared") ", " SINCE("prepared") ", '', NULL," \
    " NULL, gid, NULL, NULL FROM pg_catalog.pg_prepared_xacts ORDER BY 10 DESC NULLS LAST, 12"

#define LIMITS_KEYS "@ kind #oid name #limit"
#define LIMITS_SQL \
    "SELECT " ENCODING ", * FROM (SELECT 'server', NULL::pg_catalog.oid, NULL::pg_catalog.name, " \
    SETTING("max_connections") "::integer" \
    " UNION ALL SELECT 'role', oid, rolname, CASE WHEN NOT rolsuper AND (rolconnlimit" SQL_GT "-1)" \
    "  THEN rolconnlimit END FROM pg_catalog.pg_roles" \
    "  WHERE oid" SQL_EQ "ANY (SELECT usesysid FROM pg_catalog.pg_stat_activity)" \
    " UNION ALL SELECT 'database', oid, datname, CASE WHEN datconnlimit" SQL_GT "-1" \
    "  THEN datconnlimit END FROM pg_catalog.pg_database WHERE NOT datistemplate) limits"

/* The agent's sessions log nothing (pg_pins.h), so they cannot ask for the log's own settings. */
#define SETTINGS_KEYS "?is_primary ?has_statistics ?has_slow_log"
#define SETTINGS_SQL \
    "SELECT NOT pg_catalog.pg_is_in_recovery()," \
    " " SETTING("shared_preload_libraries") SQL_MATCHES "'pg_stat_statements'," \
    " pg_catalog.current_setting('hawser.query_statistics', true)" SQL_OP("~*") "'^(on|true)$'"

/* fence/ha_fence/activity/statistics.h describes the first line and the others. */
#define STATISTICS_KEYS "?are_texts_too_large #reset_ago_s"
#define STATEMENTS_KEYS "@ database role #calls #total_ms #rows query_id @ $query"
#define STATEMENTS_SQL "SELECT pg_catalog.current_setting('ha_fence.top_statements', true)"
#define TOTALS_SQL "SET ha_fence.top_statements_texts = off;" STATEMENTS_SQL

/*
 * A login waits for a lock on the database or on one of its catalogs, and has no timeout.
 *
 * The time may not suffice for all databases. Those that the last measurement has postponed come
 * first, and their OIDs take the place of %s. Then come those with the most changed rows.
 */
#define DATABASES_KEYS "@ oid name !raw_name ?is_locked"
#define DATABASES_SQL \
    "SELECT " ENCODING ", oid, datname, datname, oid" SQL_EQ "ANY (SELECT CASE WHEN relation IS NULL" \
    "  THEN objid ELSE database END FROM pg_catalog.pg_locks" \
    "  WHERE (mode" SQL_EQ "'AccessExclusiveLock')" \
    "  AND ((relation" SQL_LT "16384) OR (classid" SQL_EQ "1262)))" \
    " FROM pg_catalog.pg_database WHERE datallowconn AND NOT datistemplate" \
    " AND (datconnlimit" SQL_NE "-2) AND NOT pg_catalog.pg_is_in_recovery()" \
    " AND (" SETTING(CHOSEN_NAME) SQL_EQ "ANY (ARRAY['', datname" TEXT "]))" \
    " ORDER BY pg_catalog.array_position('{%s}'::pg_catalog.oid[], oid)," \
    " pg_catalog.pg_stat_get_db_tuples_updated(oid)" SQL_OP("+") \
    " pg_catalog.pg_stat_get_db_tuples_deleted(oid) DESC, datname"

/* The server's thresholds apply, because a table's own options may be the reason for the delay.
 * Without its cache, PostgreSQL 15 and later read the statistics of many tables much faster. */
#define TABLES_KEYS "@ schema table #dead_rows #live_rows #vacuumed_ago_s ?is_autovacuum_off"
#define TABLES_SQL \
    "SELECT pg_catalog.set_config('stats_fetch_consistency', 'none', false)" \
    " WHERE pg_catalog.current_setting('stats_fetch_consistency', true) IS NOT NULL;" \
    "SELECT " ENCODING ", (SELECT nspname FROM pg_catalog.pg_namespace n" \
    "  WHERE n.oid" SQL_EQ "relnamespace), relname, pg_catalog.pg_stat_get_dead_tuples(oid)," \
    " pg_catalog.pg_stat_get_live_tuples(oid), " \
    SINCE("greatest(pg_catalog.pg_stat_get_last_vacuum_time(oid)," \
          " pg_catalog.pg_stat_get_last_autovacuum_time(oid))") "," \
    " reloptions" TEXT SQL_OP("~*") "'[{,]autovacuum_enabled=(f|of|n|0)'" \
    " FROM pg_catalog.pg_class WHERE CASE WHEN (relkind" SQL_EQ "ANY ('{r,m}'))" \
    " AND (relpersistence" SQL_NE "'t') AND (oid" SQL_GT "16383)" \
    " THEN pg_catalog.pg_stat_get_dead_tuples(oid)" SQL_GT "greatest(1000," \
    "  (SELECT " SETTING("autovacuum_vacuum_threshold") "::real)" SQL_OP("+") "(reltuples" SQL_OP("*") \
    "  (SELECT " SETTING("autovacuum_vacuum_scale_factor") "::real))) END" \
    " ORDER BY 4 DESC LIMIT 10"
/* clang-format on */

#endif
