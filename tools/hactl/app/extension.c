#include "tools/hactl/app/extension.h"

#include <stdlib.h>

#include "agent/postgres/sql/pg_extension_sql.h"
#include "base/text.h"
#include "tools/hactl/app/statement.h"

/* clang-format off */
static const char MISSING_SQL[] =
    "SELECT concat('the server does not have the extension ', $1::text, coalesce('; it has '"
    " || (SELECT min(name) FROM pg_available_extensions"
    "  WHERE translate(lower($1), '-', '_') IN (translate(name, '-', '_'), 'pg' || name))"
    " || ' instead',"
    " '; to add it, use an image that includes its package (docs/install/images.md)'))"
    " WHERE $1 NOT IN (SELECT name FROM pg_available_extensions)";

/* The missing one that is required most indirectly. */
static const char NEXT_SQL[] =
    "WITH RECURSIVE n (name, depth) AS (SELECT $1::name, 0 UNION SELECT unnest(requires), depth + 1"
    "  FROM n JOIN pg_available_extensions USING (name)"
    "  JOIN pg_available_extension_versions USING (name)"
    "  WHERE version = default_version AND installed_version IS NULL AND depth < 16)"
    " SELECT name FROM n WHERE name NOT IN (SELECT extname FROM pg_extension) ORDER BY depth DESC";

static const char CHOOSE_SQL[] =
    "SELECT set_config('hawser.extension', $1, false), set_config('hawser.schema', $2, false),"
    " set_config('hawser.owner', coalesce(nullif($3, ''), pg_get_userbyid(datdba)), false)"
    " FROM pg_database WHERE datname = current_database()";

/* Users fill these tables, and each dump writes to them. For other extensions' tables, see
 * extension_rights.h. pg_cron runs each job as the role that has scheduled it. */
static const char GRANT_SQL[] =
    "SELECT format('GRANT SELECT, UPDATE %s ON %s TO %I',"
    "  CASE relkind WHEN 'r' THEN ', INSERT, DELETE' END, c.oid::regclass,"
    "  current_setting('hawser.owner'))"
    " FROM pg_extension JOIN pg_class c ON c.oid = ANY (extconfig)"
    " WHERE extname = $1 AND extname ~ '^(postgis|address_standardizer|pg_partman$)'"
    " UNION ALL SELECT format('GRANT USAGE ON SCHEMA cron TO %I', current_setting('hawser.owner'))"
    " WHERE $1 = 'pg_cron'";

/* pg_cron's script refuses a database with any other name than cron.database_name or this one. No
 * other session sees the name, because the transaction changes it back. */
#define CRON_ACCEPTS "contrib_regression"
static const char IS_FOR_CRON_SQL[] =
    "SELECT WHERE $1 = 'pg_cron' AND $2 = current_setting('cron.database_name', true)"
    " AND $2 <> current_database()";
static const char RENAME_SQL[] = "UPDATE pg_database SET datname = $2 WHERE datname = $1";

/* The script of postgis_topology replaces the database's search_path. */
#define OF_THIS_DATABASE \
    " setrole = 0 AND setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())"
static const char PATH_SQL[] =
    "SELECT s FROM pg_db_role_setting, unnest(setconfig) s WHERE s ~ '^search_path=' AND"
    OF_THIS_DATABASE;
static const char PATH_BACK_SQL[] =
    "UPDATE pg_db_role_setting SET setconfig = ARRAY(SELECT CASE WHEN s ~ '^search_path='"
    " THEN $1 ELSE s END FROM unnest(setconfig) s) WHERE $1 <> '' AND" OF_THIS_DATABASE;

static const char ALL_SQL[] =
    "SELECT json_object_agg(extname, nspname ORDER BY e.oid)"
    " FROM pg_extension e JOIN pg_namespace n ON n.oid = extnamespace";

/* The validator of a C function loads its library, and every role may call it. */
static const char LIBRARIES_SQL[] =
    "SELECT pg_catalog.fmgr_c_validator(pg_catalog.min(oid)) FROM pg_catalog.pg_proc"
    " WHERE oid >= 16384 AND probin IS NOT NULL"
    " AND pg_catalog.has_function_privilege(oid, 'EXECUTE') GROUP BY probin";
/* clang-format on */

void
extension_check(const struct sql *s, const char *name)
{
    sql_refuse(s, SQL(MISSING_SQL, name));
}

/* A script's SET outlasts it, so each one has its own session. PostGIS's further scripts look for
 * what they require in the login's search path. */
static void
create_one(const struct app *app,
           const struct sql *in,
           const char *name,
           const char *schema,
           const char *owner)
{
    const char *database = PQdb(in->conn);
    struct context login = *app->primary.context;
    struct sql_server server = app->primary;

    login.options.query.more_pins = text_begins(name, "postgis_") ? "-c search_path=public" : NULL;
    server.context = &login;
    server.err = in->err;
    struct sql s = sql_open(&server, database);
    const bool is_for_cron = sql_has_row(&s, SQL(IS_FOR_CRON_SQL, name, app->name));

    sql_run(&s, SQL(CHOOSE_SQL, name, schema, owner));
    sql_run(&s, SQL("BEGIN;" SQL_TRIGGERS_OFF));
    if (is_for_cron) {
        sql_run(&s, SQL(RENAME_SQL, database, CRON_ACCEPTS));
    }
    sql_run(&s, SQL(SQL_CREATE_EXTENSION));
    if (is_for_cron) {
        sql_run(&s, SQL(RENAME_SQL, CRON_ACCEPTS, database));
    }
    sql_run_each(&s, &s, SQL(GRANT_SQL, name));
    sql_run(&s, SQL(SQL_TRIGGERS_BACK "; COMMIT"));
    sql_close(&s);
}

void
extension_create(const struct app *app,
                 const struct sql *s,
                 const char *name,
                 const char *schema,
                 const char *owner)
{
    char *next;

    extension_check(s, name);
    while (*(next = sql_text(s, SQL(NEXT_SQL, name))) != '\0') {
        extension_check(s, next);
        create_one(app, s, next, schema, owner);
        free(next);
    }
    free(next);
}

/* A lost connection also fails the next statement of the load, and ends it there. */
static bool
create_in_staging(struct staging *s, const char *name, const char *schema, const char *owner)
{
    struct err failure = s->app->err;
    char *path = sql_text(&s->superuser, SQL(PATH_SQL));

    extension_create(s->app, &(struct sql){s->superuser.conn, &failure}, name, schema, owner);
    sql_run(&s->superuser, SQL(PATH_BACK_SQL, path));
    if (failure.code != HA_OK && sql_is_well(&s->superuser)) {
        report_add(&s->report, REPORT_OBJECT, "CREATE EXTENSION %s: %s", name, failure.text);
        s->report.lacks_extension |= failure.code == HA_EINVAL;
    }
    free(path);
    return failure.code == HA_OK;
}

void
extension_create_as_dumped(struct staging *staging,
                           const struct script *statement,
                           const char *owner)
{
    const size_t at = statement_has_at(statement, 2, "IF NOT EXISTS") ? 5 : 2;
    char name[STATEMENT_VALUE_MAX];
    char schema[STATEMENT_VALUE_MAX];

    (void)statement_value(statement, statement_find(statement, at + 1, "SCHEMA") + 1, schema);
    (void)create_in_staging(
        staging, statement_value(statement, at, name), *schema != '\0' ? schema : "public", owner);
}

void
extension_copy_all(struct staging *staging)
{
    static const char HAS_SQL[] = "SELECT FROM pg_extension WHERE extname = $1";
    char *text = sql_text(staging->model, SQL(ALL_SQL));
    json_t *all = json_loads(text, 0, NULL);
    const json_t *schema;
    const char *name;

    json_object_foreach(all, name, schema)
    {
        if (!sql_has_row(&staging->superuser, SQL(HAS_SQL, name)) &&
            create_in_staging(staging, name, json_string_value(schema), staging->owner)) {
            report_add(&staging->report,
                       REPORT_DIFFERENCE,
                       "The extension %s of the live database is kept, although the dump lacks it",
                       name);
        }
    }
    json_decref(all);
    free(text);
}

void
extension_load_libraries(const struct sql *s)
{
    struct err ignored = *s->err;

    sql_run(&(struct sql){s->conn, &ignored}, SQL(LIBRARIES_SQL));
}
