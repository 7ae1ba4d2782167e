/*
 * pg_collation_sql.h - the collations of a database whose library is not the one on record.
 *
 * The agent reports them and `hactl reindex` repairs them, so both ask the same. The columns: the
 * OID in pg_collation, or 0; whether it is the database's default; the version on record; the
 * version that this server has. Of the named collations only those count that something uses.
 */
#ifndef HA_POSTGRES_PG_COLLATION_SQL_H
#define HA_POSTGRES_PG_COLLATION_SQL_H

#include "agent/postgres/sql/pg_sql.h"

/* From this major on, PostgreSQL records the version of a database's default collation. */
#define SQL_COLLATIONS_SINCE 15

/* clang-format off */

/* OFFSET keeps the server from opening each of ICU's 800 collations. */
#define SQL_NAMED_COLLATIONS(is_default)                                                           \
    "SELECT oid, is_default, collversion, pg_catalog.pg_collation_actual_version(oid) FROM"        \
    " (SELECT oid, collversion, " is_default " AS is_default FROM pg_catalog.pg_collation c"       \
    "  WHERE " is_default " OR EXISTS (SELECT FROM pg_catalog.pg_depend WHERE refclassid"          \
    SQL_EQ "c.tableoid AND refobjid" SQL_EQ "c.oid) OFFSET 0) used"                                \
    " WHERE collversion" SQL_NE "pg_catalog.pg_collation_actual_version(oid)"

#define SQL_STALE_COLLATIONS                                                                       \
    "SELECT 0::pg_catalog.oid, true, datcollversion,"                                              \
    " pg_catalog.pg_database_collation_actual_version(oid) FROM pg_catalog.pg_database"            \
    " WHERE datname" SQL_EQ "pg_catalog.current_database()"                                        \
    " AND datcollversion" SQL_NE "pg_catalog.pg_database_collation_actual_version(oid)"            \
    " UNION ALL " SQL_NAMED_COLLATIONS("false")

/* Before that, initdb has recorded it for the named collation of the same locale. */
#define SQL_STALE_COLLATIONS_BEFORE                                                                \
    SQL_NAMED_COLLATIONS(                                                                          \
        "(collname::pg_catalog.text" SQL_EQ "(SELECT pg_catalog.replace(datcollate, 'UTF-8',"      \
        " 'utf8') FROM pg_catalog.pg_database WHERE datname" SQL_EQ                                \
        "pg_catalog.current_database()))")

/* Name and major. A limit of -2 marks a database that is half dropped. */
#define SQL_OPEN_DATABASES                                                                         \
    "SELECT datname, pg_catalog.current_setting('server_version_num')::pg_catalog.int4"            \
    SQL_OP("/") "10000 FROM pg_catalog.pg_database WHERE datallowconn AND datconnlimit"            \
    SQL_NE "-2 ORDER BY oid DESC"

/* clang-format on */

#endif
