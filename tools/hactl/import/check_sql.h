/*
 * check_sql.h - the questions of check.c. Those that judge for themselves give a level and a text.
 *
 * They work from PostgreSQL 13 on, and with search_path=pg_catalog.
 */
#ifndef HA_TOOLS_HACTL_CHECK_SQL_H
#define HA_TOOLS_HACTL_CHECK_SQL_H

/* clang-format off */

/* `s` are the settings, with `is_copied` for those that a base backup brings along. */
#define CHECK_WITH_SETTINGS                                                                        \
    "WITH d AS (SELECT setting || '/' AS dir FROM pg_settings WHERE name = 'data_directory'),"     \
    " s AS (SELECT name, setting, boot_val, source, sourcefile,"                                   \
    "  coalesce(starts_with(sourcefile, (TABLE d)), false) AS is_copied FROM pg_settings) "

#define CHECK_PLATFORM "SELECT coalesce(substring(version() FROM ' on ([^, ]+)'), version())"

#define CHECK_SUPERUSERS                                                                           \
    "SELECT json_agg(rolname ORDER BY oid)::text FROM pg_roles WHERE rolsuper AND rolcanlogin"

/* A base backup takes two senders and a slot, besides the slot that stays. */
#define CHECK_ROOM                                                                                 \
    "SELECT 'change', format('raise %s to %s or more, and restart the source', name, least_value)" \
    " FROM (VALUES ('max_wal_senders', 3 + (SELECT count(*) FROM pg_stat_replication"              \
    "   WHERE application_name !~ '^hawser|^hactl')),"                                             \
    "  ('max_replication_slots', 2 + (SELECT count(*) FROM pg_replication_slots"                   \
    "   WHERE slot_name <> 'other_site' AND NOT temporary))) AS v(name, least_value)"              \
    " WHERE current_setting(name)::int < least_value"

#define CHECK_SETTINGS                                                                             \
    CHECK_WITH_SETTINGS                                                                            \
    "SELECT 'change', format('cannot read the settings. Run: GRANT pg_read_all_settings TO %I',"   \
    "  current_user) WHERE NOT EXISTS (TABLE d)"                                                   \
    " UNION ALL SELECT 'change', 'set wal_level = replica, and restart the source'"                \
    "  FROM s WHERE name = 'wal_level' AND setting = 'minimal'"                                    \
    " UNION ALL SELECT 'change', 'set hot_standby = on, because the cutover must query the"        \
    " source after you have restarted it as a standby'"                                            \
    "  FROM s WHERE name = 'hot_standby' AND setting = 'off'"                                      \
    " UNION ALL SELECT 'change', format('run ALTER SYSTEM SET %s = %L, and %s the source,"         \
    " which would otherwise use that value when it becomes a standby', name, '',"                  \
    " CASE name WHEN 'primary_conninfo' THEN 'reload'"                                             \
    "  ELSE 'restart' END) FROM s WHERE setting <> '' AND NOT pg_is_in_recovery()"                 \
    "  AND name ~ '^(primary_conninfo|promote_trigger_file"                                        \
    "|recovery_target(|_lsn|_name|_time|_xid))$'"                                                  \
    " UNION ALL SELECT DISTINCT 'change', format('the included file %s is outside the data"        \
    " directory, so it is not copied. Move it into the data directory', sourcefile) FROM s, d"     \
    "  WHERE sourcefile IS NOT NULL AND NOT is_copied AND EXISTS (SELECT FROM s"                   \
    "   WHERE name = 'config_file' AND starts_with(setting, dir))"                                 \
    " UNION ALL SELECT 'note', 'these settings are outside the data directory, and are not"        \
    " copied; set those that you need with hactl settings set: '"                                  \
    "  || string_agg(format('%s=%L', name, current_setting(name)), ' ' ORDER BY name)"             \
    "  FROM s, d WHERE source IN ('configuration file', 'command line') AND NOT is_copied"         \
    "  AND setting IS DISTINCT FROM boot_val AND name !~ '^(cluster_name|data_directory|port"      \
    "|listen_addresses|(config|hba|ident|external_pid)_file|ssl(|_cert_file|_key_file)|hot_standby"\
    "|unix_socket_.*|wal_log_hints|primary_.*|synchronous_standby_names|password_encryption"       \
    "|stats_temp_directory|log_line_prefix)$' HAVING count(*) > 0"                                 \
    " UNION ALL SELECT 'note', 'the access rules are not copied, and by default every role logs"   \
    " in to this cluster from any address. Load your rules with hactl hba load, and end them"      \
    " with a rule that rejects all other clients'"                                                 \
    " UNION ALL SELECT 'note', 'the source uses synchronous replication. In this cluster, only"    \
    " HA_SYNC turns that on'"                                                                      \
    " FROM s WHERE name = 'synchronous_standby_names' AND setting <> ''"                           \
    " UNION ALL SELECT 'note', 'archive_command is copied, and runs here after the cutover'"       \
    "  FROM s WHERE name = 'archive_command' AND is_copied AND setting !~ '^([(]disabled[)])?$'"   \
    " UNION ALL SELECT 'note', 'passwords are stored as md5, but Hawser requires SCRAM. Set new"   \
    " passwords for the roles that the SQL of hactl import sql lists' FROM s"                      \
    "  WHERE name = 'password_encryption' AND setting = 'md5'"                                     \
    " UNION ALL SELECT 'note', 'the slot other_site keeps WAL at the source without a limit while" \
    " this cluster is down, which can fill its disk. Set max_slot_wal_keep_size there'"            \
    "  FROM s WHERE name = 'max_slot_wal_keep_size' AND setting = '-1'"                            \
    " UNION ALL SELECT 'note', format('the logical slot %s is not copied: let its consumer catch"  \
    " up before the cutover, and create it here afterwards', slot_name)"                           \
    "  FROM pg_replication_slots WHERE slot_type = 'logical'"                                      \
    " UNION ALL SELECT 'note', 'these slots are copied, and keep WAL here until you drop them"     \
    " after the cutover: ' || string_agg(slot_name, ', ') FROM pg_replication_slots"               \
    "  WHERE slot_type = 'physical' AND NOT temporary HAVING count(*) > 0"                         \
    " UNION ALL SELECT 'note', format('the tablespace %I needs the directory %s on every member'," \
    "  spcname, pg_tablespace_location(oid)) FROM pg_tablespace"                                   \
    "  WHERE pg_tablespace_location(oid) LIKE '/%'"

#define CHECK_PRELOADED                                                                            \
    "SELECT regexp_replace(btrim(library, ' \"'), '^[$]libdir/', '') FROM pg_settings,"            \
    " unnest(string_to_array(setting, ',')) AS library"                                            \
    " WHERE name IN ('shared_preload_libraries', 'session_preload_libraries')"                     \
    " AND library !~ 'ha_fence'"

/* Without these the copy would not start. */
#define CHECK_PATHS                                                                                \
    CHECK_WITH_SETTINGS                                                                            \
    "SELECT name, setting FROM s WHERE is_copied AND setting LIKE '/%' AND name IN"                \
    " ('ssl_ca_file', 'ssl_crl_file', 'ssl_crl_dir', 'ssl_dh_params_file')"

#define CHECK_DATABASES                                                                            \
    "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY oid"

/* ---- in each database ---- */

#define CHECK_IS_USED                                                                              \
    " EXISTS (SELECT FROM pg_depend WHERE refclassid = c.tableoid AND refobjid = c.oid)"

#define CHECK_LOCALES                                                                              \
    CHECK_WITH_SETTINGS                                                                            \
    "SELECT unnest(ARRAY[datcollate::text, datctype::text]) FROM pg_database"                      \
    " WHERE datname = current_database()"                                                          \
    " UNION SELECT collcollate::text FROM pg_collation c WHERE collprovider = 'c' AND"             \
    CHECK_IS_USED                                                                                  \
    " UNION SELECT setting FROM s WHERE name ~ '^lc_' AND is_copied"

/* Before 15 a database has no version on record; initdb has noted one for the named collations. */
#define CHECK_GLIBC                                                                                \
    "SELECT v FROM (SELECT coalesce(to_jsonb(d) ->> 'datcollversion', (SELECT max(collversion)"    \
    "   FROM pg_collation WHERE collprovider = 'c' AND collcollate !~ '^C[.]')) FROM pg_database d"\
    "  WHERE datname = current_database() AND datcollate !~ '^(C|POSIX)([.]|$)'"                   \
    "  AND coalesce(to_jsonb(d) ->> 'datlocprovider', 'c') = 'c'"                                  \
    " UNION SELECT collversion FROM pg_collation c WHERE collprovider = 'c' AND" CHECK_IS_USED     \
    ") AS versions(v) WHERE v IS NOT NULL"

#define CHECK_ICU                                                                                  \
    "SELECT 'note', 'ICU collations are in use: if hactl status asks for hactl reindex, run it"    \
    " after the cutover, before clients write' WHERE EXISTS (SELECT FROM pg_collation c"           \
    " WHERE collprovider = 'i' AND" CHECK_IS_USED ") OR EXISTS (SELECT FROM pg_database d"         \
    " WHERE to_jsonb(d) ->> 'datlocprovider' = 'i')"

#define CHECK_FUNCTIONS                                                                            \
    "SELECT DISTINCT regexp_replace(probin, '^[$]libdir/', '') FROM pg_proc"                       \
    " WHERE probin IS NOT NULL AND oid >= 16384"

#define CHECK_UNLOGGED                                                                             \
    "SELECT format('%s in %I', oid::regclass, current_database()) FROM pg_class"                   \
    " WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY oid"

/* clang-format on */

#endif
