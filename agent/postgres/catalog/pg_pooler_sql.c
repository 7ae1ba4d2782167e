#include "agent/postgres/catalog/pg_pooler_sql.h"

#include <stdlib.h>

#include "agent/postgres/catalog/pg_scram.h"
#include "agent/postgres/sql/pg_sql.h"
#include "agent/postgres/sql/pg_way.h"

/* clang-format off */

#define GROUP "'" POOLER_GROUP "'"
#define LOOKUP "pg_catalog." POOLER_LOOKUP "(pg_catalog.name)"
#define HAS_SCRAM "pg_catalog.starts_with(rolpassword, 'SCRAM-SHA-256$')"
#define HAS_LOGIN_TRIGGERS "pg_catalog.current_setting('event_triggers', true) IS NOT NULL"
#define IS_HAWSERS "rolname" SQL_MATCHES "'^(" PG_SPARE_ROLE "$|" POOLER_GROUP ")'"

/* Neither a standby nor somebody's open transaction is waited for. */
static const char NO_WAITING[] = "SET synchronous_commit = local;" SQL_SHORT_LOCK_WAITS;

/*
 * Follows `wanted`, the names of the group and of the logins. A pooler cannot pin settings when it
 * connects, so the logins have them: those of a role outrank what the owner of a database sets.
 */
static const char ROLES[] =
    " pins(list) AS (SELECT ARRAY(SELECT pin FROM pg_catalog.unnest(ARRAY["
    "  'search_path=pg_catalog, pg_temp', 'role=none', 'statement_timeout=0',"
    "  'default_transaction_isolation=read committed', 'event_triggers=off']) pin"
    "  WHERE pin" SQL_NE "'event_triggers=off' OR " HAS_LOGIN_TRIGGERS ")),"
    " ours AS (SELECT *, name" SQL_NE GROUP " AS is_login"
    "  FROM wanted LEFT JOIN pg_catalog.pg_authid ON rolname" SQL_EQ "name),"
    " retired AS (SELECT * FROM pg_catalog.pg_authid"
    "  WHERE rolname" SQL_MATCHES "'^" POOLER_GROUP "_[0-9a-f]{8}$'"
    "  AND rolname" SQL_NE "ALL (TABLE wanted)),"
    " grants AS (SELECT r.rolname AS role, m.rolname AS member, grantor, NOT admin_option"
    "  AND r.rolname" SQL_EQ GROUP " AND m.rolname" SQL_EQ "ANY (TABLE wanted) AS is_wanted"
    "  FROM pg_catalog.pg_auth_members, pg_catalog.pg_authid r, pg_catalog.pg_authid m"
    "  WHERE r.oid" SQL_EQ "roleid AND m.oid" SQL_EQ "member AND"
    "  (r.rolname" SQL_EQ "ANY (TABLE wanted) OR m.rolname" SQL_EQ "ANY (TABLE wanted))),"
    " repairs(step, statement) AS (";

static const char REPAIRS[] =
    "SELECT 1, pg_catalog.format('%s ROLE %I %s INHERIT NOSUPERUSER NOCREATEDB NOCREATEROLE"
    " NOREPLICATION NOBYPASSRLS CONNECTION LIMIT -1 VALID UNTIL ''infinity'';',"
    "  CASE WHEN oid IS NULL THEN 'CREATE' ELSE 'ALTER' END, name,"
    "  CASE WHEN is_login THEN 'LOGIN' ELSE 'NOLOGIN' END)"
    " FROM ours WHERE oid IS NULL OR rolcanlogin" SQL_NE "is_login OR NOT rolinherit OR rolsuper"
    "  OR rolcreatedb OR rolcreaterole OR rolreplication OR rolbypassrls"
    "  OR rolconnlimit" SQL_NE "'-1' OR rolvaliduntil" SQL_NE "'infinity'"

    " UNION ALL SELECT 2, pg_catalog.format('REVOKE %I FROM %I GRANTED BY %I CASCADE;',"
    "  role, member, coalesce(rolname, current_user))"
    " FROM grants LEFT JOIN pg_catalog.pg_authid ON oid" SQL_EQ "grantor WHERE NOT is_wanted"

    " UNION ALL SELECT 3, pg_catalog.format('GRANT " POOLER_GROUP " TO %I;', name)"
    " FROM ours WHERE is_login AND name" SQL_NE "ALL (SELECT member FROM grants WHERE is_wanted)"

    " UNION ALL SELECT 4, pg_catalog.format('ALTER ROLE %I IN DATABASE %I RESET ALL;',"
    "  name, datname) FROM ours, pg_catalog.pg_db_role_setting, pg_catalog.pg_database d"
    " WHERE setrole" SQL_EQ "ours.oid AND setdatabase" SQL_EQ "d.oid"

    " UNION ALL SELECT 5, pg_catalog.format('ALTER ROLE %1$I RESET ALL;"
    "ALTER ROLE %1$I SET search_path = pg_catalog, pg_temp;"
    "ALTER ROLE %1$I SET role = none;"
    "ALTER ROLE %1$I SET statement_timeout = 0;"
    "ALTER ROLE %1$I SET default_transaction_isolation = ''read committed'';%2$s', name,"
    "  CASE WHEN " HAS_LOGIN_TRIGGERS
    "  THEN pg_catalog.format('ALTER ROLE %I SET event_triggers = off;', name) END)"
    " FROM ours, pins WHERE is_login AND NOT EXISTS (SELECT FROM pg_catalog.pg_db_role_setting"
    "  WHERE setrole" SQL_EQ "oid AND setdatabase" SQL_EQ "'0' AND setconfig" SQL_EQ "list)"

    /* This works also where the role owns something and cannot be dropped. Its sessions end first:
     * an open transaction that changes the own password would hold back all these repairs. */
    " UNION ALL SELECT 6, pg_catalog.format('SELECT pg_catalog.pg_terminate_backend(pid)"
    " FROM pg_catalog.pg_stat_activity WHERE usename" SQL_EQ "%1$L;"
    "ALTER ROLE %1$I NOLOGIN PASSWORD NULL;', rolname)"
    " FROM retired WHERE rolcanlogin)";

static const char COLUMNS[] =
    " SELECT (SELECT pg_catalog.string_agg(statement, '' ORDER BY step) FROM repairs),"
    " (SELECT pg_catalog.string_agg(pg_catalog.format('DROP ROLE %I;', rolname), '') FROM retired),"
    " (SELECT pg_catalog.string_agg(pg_catalog.format('%I (%s)', rolname,"
    "   CASE WHEN rolpassword IS NULL THEN 'no password' ELSE 'MD5' END), ', ' ORDER BY oid DESC)"
    "  FROM pg_catalog.pg_authid"
    "  WHERE rolcanlogin AND " HAS_SCRAM " IS NOT TRUE AND NOT " IS_HAWSERS ")";

/* A limit of -2 marks a database that is half dropped. */
static const char DATABASES[] =
    "SELECT oid, datname, pg_catalog.has_database_privilege(" GROUP ", oid, 'CONNECT')"
    " FROM pg_catalog.pg_database WHERE datallowconn AND datconnlimit" SQL_NE "'-2' ORDER BY oid";

/*
 * The function itself checks who calls it. A GRANT would be written into every dump, in which the
 * function is not, and would make the restore fail. The replication role's name follows.
 */
static const char BODY[] =
    "SELECT rolname, rolpassword FROM pg_catalog.pg_authid WHERE rolname" SQL_EQ "$1"
    " AND pg_catalog.pg_has_role(session_user, " GROUP ", 'USAGE')"
    " AND rolcanlogin AND rolconnlimit" SQL_NE "0"
    " AND (rolvaliduntil IS NULL OR rolvaliduntil" SQL_GT "pg_catalog.now())"
    " AND " HAS_SCRAM " AND NOT " IS_HAWSERS " AND rolname" SQL_NE;

static const char IS_LOOKUP_RIGHT[] =
    "SELECT FROM pg_catalog.pg_proc p, pg_catalog.pg_authid a"
    " WHERE p.oid" SQL_EQ "pg_catalog.to_regprocedure('" LOOKUP "')"
    " AND a.oid" SQL_EQ "proowner AND rolsuper AND prosecdef"
    " AND proconfig" SQL_EQ "ARRAY['search_path=pg_catalog, pg_temp']"
    " AND pg_catalog.has_function_privilege('public', p.oid, 'EXECUTE') AND prosrc" SQL_EQ;

static const char CREATE_LOOKUP[] =
    SQL_TRIGGERS_OFF
    "DROP ROUTINE IF EXISTS " LOOKUP ";"
    "CREATE FUNCTION " LOOKUP " RETURNS TABLE (usename pg_catalog.name, passwd pg_catalog.text)"
    " LANGUAGE sql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS ";

/* Undoes what ALTER DEFAULT PRIVILEGES has given or taken. */
static const char FINISH_LOOKUP[] =
    ";UPDATE pg_catalog.pg_proc SET proacl = NULL"
    " WHERE oid" SQL_EQ "pg_catalog.to_regprocedure('" LOOKUP "')"
    SQL_TRIGGERS_BACK ";";

/* clang-format on */

void
pg_pooler_sql_roles(struct pg_text *sql, const struct pooler_login *logins, size_t n)
{
    pg_text_add(sql, "%s WITH wanted(name) AS (VALUES (" GROUP ")", NO_WAITING);
    for (size_t i = 0; i < n; i++) {
        pg_text_add(sql, " UNION VALUES ('%s')", logins[i].user);
    }
    pg_text_add(sql, "),%s%s%s", ROLES, REPAIRS, COLUMNS);
    for (size_t i = 0; i < n; i++) {
        pg_text_add(
            sql, ", (SELECT rolpassword FROM ours WHERE name" SQL_EQ "'%s')", logins[i].user);
    }
}

void
pg_pooler_sql_repair_roles(struct pg_text *sql,
                           const struct pooler_login *logins,
                           size_t n,
                           const struct pg_answer *seen)
{
    const char *drops = pg_answer_get(seen, 0, PG_POOLER_DROPS);
    struct pg_text repairs = {0};

    pg_text_add(&repairs, "%s", pg_answer_get(seen, 0, PG_POOLER_REPAIRS));
    for (size_t i = 0; i < n; i++) {
        if (pg_scram_matches(pg_answer_get(seen, 0, PG_POOLER_VERIFIER + (int)i),
                             logins[i].password)) {
            continue;
        }
        char *verifier = pg_scram_verifier(logins[i].user, logins[i].password);

        pg_text_add(&repairs, "ALTER ROLE %s PASSWORD '%s';", logins[i].user, verifier);
        free(verifier);
    }
    if (repairs.len > 0 || drops[0] != '\0') {
        pg_text_add(sql, "BEGIN;%s%sCOMMIT;%s", NO_WAITING, repairs.data, drops);
    }
    pg_text_free(&repairs);
}

void
pg_pooler_sql_databases(struct pg_text *sql)
{
    pg_text_add(sql, "%s%s", NO_WAITING, DATABASES);
}

static void
add_body(struct pg_text *sql, const char *replication_user)
{
    struct pg_text body = {0};

    pg_text_add(&body, "%s", BODY);
    pg_text_add_literal(&body, replication_user);
    pg_text_add_literal(sql, body.data);
    pg_text_free(&body);
}

void
pg_pooler_sql_lookup(struct pg_text *sql, const char *replication_user)
{
    pg_text_add(sql, "%s%s", NO_WAITING, IS_LOOKUP_RIGHT);
    add_body(sql, replication_user);
}

void
pg_pooler_sql_repair_lookup(struct pg_text *sql, const char *replication_user)
{
    pg_text_add(sql, "%s%s", NO_WAITING, CREATE_LOOKUP);
    add_body(sql, replication_user);
    pg_text_add(sql, "%s", FINISH_LOOKUP);
}

void
pg_pooler_sql_repair_connect(struct pg_text *sql, const char *database)
{
    pg_text_add(sql, "%sGRANT CONNECT ON DATABASE ", NO_WAITING);
    pg_text_add_name(sql, database);
    pg_text_add(sql, " TO " POOLER_GROUP ";");
}
