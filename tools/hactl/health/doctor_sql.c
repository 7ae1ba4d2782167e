#include "tools/hactl/health/doctor_sql.h"

/* It runs as a superuser in a database where others may create objects, hence the search_path. */
const char DOCTOR_SQL[] =
    "SET search_path = pg_catalog, pg_temp; SET statement_timeout = '10s';"

    "SELECT CASE WHEN off IS NULL THEN 'ok' ELSE 'problem' END, 'Durability',"
    " coalesce(off || ' is off: a crash can corrupt the data', 'fsync and full_page_writes are on')"
    " || '; data checksums are ' || current_setting('data_checksums')"
    " FROM (SELECT string_agg(name, ' and ') AS off FROM pg_settings"
    "  WHERE name IN ('fsync', 'full_page_writes') AND setting = 'off') s"

    " UNION ALL SELECT CASE WHEN n >= 0.8 * most THEN 'warning' ELSE 'ok' END, 'Connections',"
    " format('%s of %s are in use', n, most)"
    " FROM (SELECT sum(numbackends) AS n, current_setting('max_connections')::int AS most"
    "  FROM pg_stat_database) s"

    " UNION ALL SELECT CASE WHEN age > 3600 THEN 'warning' ELSE 'ok' END, 'Transactions',"
    " CASE WHEN age > 3600 THEN format('%s has been open for %s s: it holds back vacuum', who, age)"
    " ELSE format('the oldest has been open for %s s', age) END"
    " FROM (SELECT who, greatest(0, extract(epoch FROM now() - since))::bigint AS age FROM ("
    "  SELECT 'that of process ' || pid AS who, xact_start AS since FROM pg_stat_activity"
    "   WHERE backend_type = 'client backend' AND xact_start IS NOT NULL"
    "  UNION ALL SELECT 'the prepared transaction ' || transaction, prepared"
    "   FROM pg_prepared_xacts) t ORDER BY since LIMIT 1) s"

    " UNION ALL SELECT CASE WHEN age > 1500000000 THEN 'problem' WHEN age > 500000000"
    " THEN 'warning' ELSE 'ok' END, 'Wraparound',"
    " format('the oldest database has used %s%% of the transaction IDs', age / 21474836)"
    " || CASE WHEN age > 500000000 THEN ': run VACUUM' ELSE '' END"
    " FROM (SELECT max(age(datfrozenxid)) AS age FROM pg_database) s"

    " UNION ALL SELECT CASE WHEN idle IS NULL THEN 'ok' ELSE 'warning' END, 'Slots',"
    " coalesce('not in use: ' || idle || '; drop those that nobody needs',"
    " format('%s, and none is inactive', n))"
    " FROM (SELECT count(*) AS n, string_agg(format('%s (keeps %s of WAL)', slot_name,"
    "  pg_size_pretty(coalesce(pg_current_wal_lsn() - restart_lsn, 0))), ', ')"
    "  FILTER (WHERE NOT active) AS idle FROM pg_replication_slots) s"

    " UNION ALL SELECT CASE WHEN is_off THEN 'note' WHEN fails THEN 'problem' ELSE 'ok' END,"
    " 'WAL archive', CASE WHEN is_off THEN 'archive_mode is off; standbys do not replace a backup'"
    " WHEN fails THEN 'archiving fails since ' || last_failed_wal || ': see the log of the primary'"
    " ELSE format('%s files were archived, the last one at %s', archived_count,"
    " coalesce(date_trunc('second', last_archived_time)::text, 'no time')) END"
    " FROM (SELECT *, current_setting('archive_mode') = 'off' AS is_off,"
    "  last_failed_time > coalesce(last_archived_time, '-infinity') AS fails"
    "  FROM pg_stat_archiver) s";
