/*
 * pg_statistics_sql.h - the statements of pg_statistics.c, as formats for pg_text_add().
 *
 * They rely on the pinned search_path (pg_pins.h), and the lists take no lock on any table.
 */
#ifndef HA_POSTGRES_PG_STATISTICS_SQL_H
#define HA_POSTGRES_PG_STATISTICS_SQL_H

#include "agent/postgres/sql/pg_sql.h"

/* clang-format off */

/* Takes the OIDs of the wanted databases, as "1,2," or "" for all. `hactl app` analyzes the
 * databases that it loads. */
#define SQL_STATISTICS_DATABASES \
    "SELECT oid, datname FROM pg_database, CAST('{%s0}' AS oid[]) wanted" \
    " WHERE datallowconn AND NOT datistemplate AND datconnlimit <> -2" \
    " AND datname !~ '^hawser_loading_' AND (wanted = '{0}' OR oid = ANY (wanted))" \
    " AND current_setting('autovacuum')::bool AND current_setting('track_counts')::bool" \
    " ORDER BY oid"

/* A former primary keeps its old counters, so only what happened since the promotion counts. The
 * promotion wrote the history file of the current timeline. */
#define SQL_NOT_SINCE_PROMOTION(action) \
    "coalesce(greatest(pg_stat_get_last_" action "_time(c.oid)," \
    "  pg_stat_get_last_auto" action "_time(c.oid)), '-infinity') <= (SELECT coalesce(" \
    "  (pg_stat_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history'," \
    "   true)).modification, '-infinity'))"

#define SQL_LACKS_ANALYZE \
    "c.relkind <> 't' AND c.oid <> 'pg_statistic'::regclass AND " SQL_NOT_SINCE_PROMOTION("analyze")

/* `pages` covers only the first file of a table, which has at most 131072 pages. */
#define SQL_HAS_GROWN \
    SQL_LACKS_ANALYZE " AND pages > 1.1 * c.relpages"

#define SQL_LACKS_VACUUM \
    "pages >= 8 AND (c.relkind = 't' OR c.relallvisible < 0.8 * c.relpages) AND " \
    SQL_NOT_SINCE_PROMOTION("vacuum")

/* Takes the command, the OID after which the list begins, a condition, and the length of the list.
 * Small system catalogs are left out, because every database has dozens of them. A TOAST table
 * inherits autovacuum_enabled from its table. */
#define SQL_STATISTICS_TABLES \
    "SET LOCAL enable_sort = off;" /* so that each list stops at its limit */ \
    "SELECT c.oid, format('%s %%s.%%I', c.relnamespace::regnamespace, c.relname)" \
    " FROM pg_class c, LATERAL (SELECT (pg_stat_file(pg_relation_filepath(c.oid), true)).size" \
    "  / current_setting('block_size')::int OFFSET 0) file (pages)" \
    " WHERE c.oid > '%lu' AND c.relkind IN ('r', 'm', 't') AND c.relpersistence <> 't'" \
    " AND pages > CASE WHEN c.oid < 16384 THEN 512 ELSE 0 END AND %s" \
    " AND NOT EXISTS (SELECT FROM pg_class o, pg_options_to_table(o.reloptions)" \
    "  WHERE o.oid = ANY (ARRAY[c.oid, (SELECT min(refobjid) FROM pg_depend WHERE c.relkind = 't'" \
    "   AND classid = c.tableoid AND objid = c.oid AND deptype = 'i')])" \
    "  AND CASE WHEN option_name = 'autovacuum_enabled' THEN NOT option_value::bool END)" \
    " AND NOT (" SQL_MAY_RUN_FOREIGN_CODE ") ORDER BY c.oid LIMIT %d"

/* Takes a pause in milliseconds. The settings are repeated, because the session may be new. */
#define SQL_STATISTICS_PAUSE \
    "SET application_name = 'hawser statistics'; SET lock_timeout = '10ms';" \
    "SET max_parallel_maintenance_workers = 0;" \
    "SELECT set_config(name, setting, false)" \
    " FROM unnest(ARRAY['vacuum_cost_delay', 'vacuum_cost_limit']) name," \
    "  current_setting('autovacuum_' || name) setting WHERE setting !~ '^-';" \
    "SELECT pg_backend_pid(), pg_sleep(%u / 1000.0)"

/* Takes the worker's process ID. A command that drops, renames or copies a database waits for its
 * sessions to end, and holds a lock on the database meanwhile. */
#define SQL_STATISTICS_GIVE_WAY \
    "SELECT pg_terminate_backend(a.pid) FROM pg_stat_activity a" \
    " WHERE a.pid = %d AND application_name = 'hawser statistics' AND EXISTS (SELECT FROM pg_locks l" \
    "  WHERE CASE WHEN NOT granted THEN a.pid = ANY (pg_blocking_pids(l.pid))" \
    "   ELSE classid = 'pg_database'::regclass AND objid = a.datid AND locktype = 'object'" \
    "    AND mode IN ('ShareLock', 'AccessExclusiveLock') END)"

/* clang-format on */

#endif
