#include "tools/hactl/app/reader_rights.h"

#include <stdlib.h>

#include "agent/postgres/sql/pg_sql.h"

/* clang-format off */
#define THE_ROLE "(SELECT oid FROM pg_roles WHERE rolname = $1)"
#define THE_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"
#define OF_THE_ROLE \
    " FROM pg_shdepend WHERE (refclassid, refobjid) = ('pg_authid'::regclass, " THE_ROLE ")"
#define RELATIONS " pg_class c JOIN pg_namespace n ON n.oid = relnamespace AND c.oid >= 16384" \
    " AND relkind::text ~ '[rpvmfS]' AND nspname !~ '^pg_'"

static const char HAS_PRIVILEGES_SQL[] =
    "SELECT" OF_THE_ROLE " AND dbid = " THE_DATABASE " LIMIT 1";

#define WAS_ADMITTED_SQL "SELECT" OF_THE_ROLE " AND (dbid = " THE_DATABASE \
    " OR (classid, objid) = ('pg_database'::regclass, " THE_DATABASE ")) LIMIT 1"

/* $1: the role; $2, $3: what precedes and follows the statements of each transaction; $4: the
 * application. Of a superuser's objects, the role gets only those that the application can read. */
static const char GRANTS_SQL[] =
    "WITH d (datacl, datdba) AS (SELECT datacl, coalesce((SELECT datdba FROM pg_database"
    "  WHERE datname = $4), to_regrole(quote_ident($4))::oid, datdba)"
    "  FROM pg_database WHERE datname = current_database()),"
    " plain AS (SELECT oid FROM pg_roles WHERE NOT rolsuper AND rolname !~ '^(pg_|hawser_)'"
    "  AND rolname <> $1::name),"
    " schemas AS (SELECT n.* FROM pg_namespace n, d WHERE nspname !~ '^(pg_|information_schema$)'"
    "  AND (nspowner IN (TABLE plain) OR has_schema_privilege(datdba, n.oid, 'USAGE'))),"
    " tables AS (SELECT c.oid, relowner FROM pg_class c, d WHERE relkind::text ~ '[rpvmfS]'"
    "  AND relnamespace IN (SELECT oid FROM schemas)"
    "  AND (relowner IN (TABLE plain) OR has_table_privilege(datdba, c.oid, 'SELECT'))),"
    " creators (role) AS (SELECT datdba FROM d UNION SELECT nspowner FROM schemas"
    "  UNION SELECT relowner FROM tables"
    "  UNION SELECT p.oid FROM plain p, d WHERE pg_has_role(p.oid, datdba, 'MEMBER')"
    "  UNION SELECT grantee FROM (SELECT datacl FROM d UNION ALL SELECT nspacl FROM schemas)"
    "   lists (acl), aclexplode(acl) WHERE privilege_type = 'CREATE'),"
    " steps (step, statement) AS ("
    "  SELECT 0, format('ALTER DEFAULT PRIVILEGES FOR ROLE %s GRANT %s TO %I',"
    "   role::regrole, what, $1) FROM creators, unnest(ARRAY['USAGE ON SCHEMAS',"
    "   'SELECT ON TABLES', 'SELECT ON SEQUENCES']) what"
    "   WHERE role IN (TABLE plain) OR role = (SELECT datdba FROM d)"
    "  UNION ALL SELECT 1, format('GRANT USAGE ON SCHEMA %I TO %I', nspname, $1) FROM schemas"
    "   WHERE NOT has_schema_privilege($1, oid, 'USAGE')"
    "  UNION ALL SELECT 2 + row_number() OVER () / 200,"
    "   format('GRANT SELECT ON %s TO %I', oid::regclass, $1) FROM tables"
    "   WHERE NOT has_table_privilege($1, oid, 'SELECT'))"
    " SELECT $2::text || string_agg(statement, ';') || $3::text FROM steps"
    " GROUP BY step ORDER BY step";

/* What the role can read in the live database, as JSON. "future" has the kinds of objects for which
 * it has default privileges. No row means that nobody has decided anything there. */
static const char ALLOWED_SQL[] =
    "SELECT json_build_object('future', ARRAY(SELECT defaclobjtype::text FROM pg_default_acl,"
    "   aclexplode(defaclacl) WHERE grantee = " THE_ROLE " AND defaclnamespace = 0),"
    "  'schemas', (SELECT json_object_agg(nspname, has_schema_privilege($1, oid, 'USAGE'))"
    "   FROM pg_namespace),"
    "  'tables', (SELECT json_agg(json_build_object('nsp', nspname, 'rel', relname,"
    "   'is_open', has_table_privilege($1, c.oid, 'SELECT'), 'columns', ARRAY(SELECT attname"
    "    FROM pg_attribute WHERE attrelid = c.oid AND attacl IS NOT NULL"
    "    AND has_column_privilege($1, c.oid, attnum, 'SELECT')))) FROM" RELATIONS "))"
    " WHERE EXISTS (" WAS_ADMITTED_SQL ")";

/* $1 to $3 are as above, and $4 is that JSON. An object that the live database lacks is treated as
 * a new one would be there. */
static const char REVOKES_SQL[] =
    "WITH live AS (SELECT j->'future' AS future, j->'schemas' AS schemas,"
    "  coalesce(nullif(j->'tables', 'null'), '[]') AS tables FROM (SELECT $4::jsonb) x (j)),"
    " known AS (SELECT k.* FROM live,"
    "  jsonb_to_recordset(tables) k (nsp name, rel name, is_open bool, columns name[])),"
    " statements (statement) AS ("
    "  SELECT format('REVOKE USAGE ON SCHEMA %I FROM %I', nspname, $1::name)"
    "   FROM pg_namespace, live"
    "   WHERE nspname !~ '^pg_' AND NOT coalesce((schemas->>nspname)::bool, future ? 'n')"
    "  UNION ALL SELECT format('REVOKE SELECT ON %s FROM %I', c.oid::regclass, $1)"
    "   || (SELECT coalesce(string_agg(format(';GRANT SELECT (%I) ON %s TO %I', attname,"
    "    c.oid::regclass, $1), ''), '') FROM pg_attribute WHERE attrelid = c.oid"
    "    AND attname = ANY (columns) AND has_column_privilege($1, c.oid, attnum, 'SELECT'))"
    "   FROM live," RELATIONS " LEFT JOIN known ON (nsp, rel) = (nspname, relname)"
    "   WHERE NOT coalesce(is_open, future ? CASE WHEN relkind = 'S' THEN 'S' ELSE 'r' END)"
    "  UNION ALL SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s REVOKE ALL ON %s FROM %I',"
    "   defaclrole::regrole, what, $1) FROM live, pg_default_acl JOIN (VALUES ('n', 'SCHEMAS'),"
    "   ('r', 'TABLES'), ('S', 'SEQUENCES')) kinds (kind, what) ON kind = defaclobjtype::text"
    "   WHERE defaclnamespace = 0 AND NOT future ? kind)"
    " SELECT $2::text || string_agg(statement, ';') || $3::text"
    " FROM (SELECT *, row_number() OVER () / 200 AS piece FROM statements) numbered GROUP BY piece";

static const char IS_SHUT_OUT_SQL[] =
    "SELECT WHERE NOT has_database_privilege($1::name, current_database(), 'CONNECT')";
/* clang-format on */

static struct sql
open_database(const struct sql_server *server, const char *database)
{
    struct sql s = sql_open(server, database);

    sql_run(&s, SQL("SET jit = off; SET standard_conforming_strings = on"));
    return s;
}

void
reader_rights_allow_connection(const struct app *app,
                               const char *role,
                               const char *database,
                               bool is_allowed)
{
    sql_run_each(&app->control,
                 &app->control,
                 SQL("SELECT format($1, $2::text, $3::text)",
                     is_allowed ? "GRANT CONNECT ON DATABASE %I TO %I"
                                : "REVOKE CONNECT ON DATABASE %I FROM %I",
                     database,
                     role));
}

void
reader_rights_grant(const struct app *app, const char *role, bool is_new)
{
    struct sql s = open_database(&app->primary, app->name);

    if (is_new || !sql_has_row(&s, SQL(WAS_ADMITTED_SQL, role))) {
        sql_run_each(&s, &s, SQL(GRANTS_SQL, role, SQL_TRIGGERS_OFF, SQL_TRIGGERS_BACK, app->name));
        reader_rights_allow_connection(app, role, app->name, true);
    }
    sql_close(&s);
}

/* A dump from `app dump`, from another server or from before the login existed has no privileges
 * for it. It gets them like a new login, unless the live database is damaged: what the owner has
 * hidden is not known then. */
void
reader_rights_carry(const struct app *app, const char *role, const char *database)
{
    const bool has_live =
        sql_has_row(&app->control, SQL("SELECT FROM pg_database WHERE datname = $1", app->name));
    struct err of_live = {0};
    struct sql_server apart = app->primary;

    apart.err = &of_live;
    struct sql live = open_database(&apart, app->name);
    char *allowed = sql_text(&live, SQL(ALLOWED_SQL, role));
    const bool is_shut_out = *allowed != '\0' && sql_has_row(&live, SQL(IS_SHUT_OUT_SQL, role));
    struct sql s = open_database(&app->primary, database);

    sql_close(&live);
    if (has_live && of_live.code != HA_OK) {
        named_fprintf(app->change.context->err,
                      "hactl: note: %s has only the privileges that came with the data, because "
                      "its current ones cannot be read: %s\n",
                      role,
                      of_live.text);
    } else if (!sql_has_row(&s, SQL(HAS_PRIVILEGES_SQL, role))) {
        sql_run_each(&s, &s, SQL(GRANTS_SQL, role, SQL_TRIGGERS_OFF, SQL_TRIGGERS_BACK, app->name));
    }
    if (*allowed != '\0') {
        sql_run_each(&s, &s, SQL(REVOKES_SQL, role, SQL_TRIGGERS_OFF, SQL_TRIGGERS_BACK, allowed));
    }
    reader_rights_allow_connection(app, role, database, !is_shut_out);
    sql_close(&s);
    free(allowed);
}
