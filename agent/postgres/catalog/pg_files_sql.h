/*
 * pg_files_sql.h - the files that a database names and this server does not have.
 *
 * One row: the libraries of functions in C and the control files of extensions, as "a, b", or "".
 * The server looks for the files, so that a disk that hangs does not hold up the agent. No library
 * is loaded. Under a dynamic_library_path of the user's, libraries are not judged.
 */
#ifndef HA_POSTGRES_PG_FILES_SQL_H
#define HA_POSTGRES_PG_FILES_SQL_H

#include "agent/postgres/sql/pg_sql.h"

/* clang-format off */

#define SQL_IS_NEWER_THAN_INITDB " oid" SQL_GT "'16383'"

#define SQL_MISSING_FILES                                                                          \
    "SELECT coalesce(pg_catalog.string_agg(DISTINCT file, ', ' ORDER BY file), '') FROM ("         \
    "SELECT pg_catalog.concat(pg_catalog.regexp_replace(path, '^.*/|[.]so$', '', 'g'), '.so')"     \
    " FROM (SELECT DISTINCT probin FROM pg_catalog.pg_proc WHERE probin IS NOT NULL AND"           \
    SQL_IS_NEWER_THAN_INITDB ") used, pg_catalog.regexp_replace(probin,"                           \
    "  '^[$]libdir/|^(?=[^/]*$)', (SELECT pg_catalog.concat(setting, '/')"                         \
    "  FROM pg_catalog.pg_config() WHERE name" SQL_EQ "'PKGLIBDIR')) path"                         \
    " WHERE pg_catalog.current_setting('dynamic_library_path')" SQL_EQ "'$libdir'"                 \
    " AND (pg_catalog.pg_stat_file(pg_catalog.concat(path, '.so'), true)).size IS NULL"            \
    " AND (pg_catalog.pg_stat_file(path, true)).isdir IS NOT FALSE"                                \
    " UNION ALL SELECT pg_catalog.concat(extname, '.control') FROM pg_catalog.pg_extension"        \
    " WHERE" SQL_IS_NEWER_THAN_INITDB " AND extname" SQL_NE "ALL"                                  \
    "  (SELECT name FROM pg_catalog.pg_available_extensions())) missing (file)"

/* clang-format on */

#endif
