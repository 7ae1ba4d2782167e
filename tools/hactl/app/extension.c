#include "tools/hactl/app/extension.h"

#include <stdlib.h>

#include "agent/postgres/sql/pg_extension_sql.h"
#include "base/text.h"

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
    " set_config('hawser.owner', pg_get_userbyid(datdba), false)"
    " FROM pg_database WHERE datname = current_database()";

/* Users fill these tables, and each dump writes to them. Other extensions' can hold jobs. */
static const char GRANT_SQL[] =
    "SELECT format('GRANT SELECT, UPDATE %s ON %s TO %I',"
    "  CASE relkind WHEN 'r' THEN ', INSERT, DELETE' END, c.oid::regclass,"
    "  current_setting('hawser.owner'))"
    " FROM pg_extension JOIN pg_class c ON c.oid = ANY (extconfig)"
    " WHERE extname = $1 AND extname ~ '^postgis'";

#define IDENTIFIER "((?:\"[^\"]*\")+|[^ ;\"]+)"
static const char DUMPED_SQL[] =
    "SELECT (parse_ident((regexp_match($1, '^CREATE EXTENSION (?:IF NOT EXISTS )?' ||"
    " '" IDENTIFIER "(?: WITH SCHEMA " IDENTIFIER ")?'))[$2::int]))[1]";

static const char ALL_SQL[] =
    "SELECT json_object_agg(extname, nspname ORDER BY e.oid)"
    " FROM pg_extension e JOIN pg_namespace n ON n.oid = extnamespace";
/* clang-format on */

void
extension_check(const struct sql *s, const char *name)
{
    sql_refuse(s, SQL(MISSING_SQL, name));
}

/* A script's SET outlasts it, so each one has its own session. PostGIS's further scripts look for
 * what they require in the login's search path. */
static void
create_one(const struct app *app, const char *database, const char *name, const char *schema)
{
    struct context login = *app->primary.context;
    struct sql_server server = app->primary;

    login.options.query.more_pins = text_begins(name, "postgis_") ? "-c search_path=public" : NULL;
    server.context = &login;
    struct sql s = sql_open(&server, database);

    sql_run(&s, SQL(CHOOSE_SQL, name, schema));
    sql_run(&s, SQL("BEGIN;" SQL_TRIGGERS_OFF));
    sql_run(&s, SQL(SQL_CREATE_EXTENSION));
    sql_run_each(&s, &s, SQL(GRANT_SQL, name));
    sql_run(&s, SQL(SQL_TRIGGERS_BACK "; COMMIT"));
    sql_close(&s);
}

void
extension_create(const struct app *app, const struct sql *s, const char *name, const char *schema)
{
    char *next;

    extension_check(s, name);
    while (*(next = sql_text(s, SQL(NEXT_SQL, name))) != '\0') {
        extension_check(s, next);
        create_one(app, PQdb(s->conn), next, schema);
        free(next);
    }
    free(next);
}

void
extension_create_as_dumped(const struct app *app, const struct sql *s, const char *statement)
{
    char *name = sql_text(s, SQL(DUMPED_SQL, statement, "1"));
    char *schema = sql_text(s, SQL(DUMPED_SQL, statement, "2"));

    extension_create(app, s, name, *schema != '\0' ? schema : "public");
    free(name);
    free(schema);
}

void
extension_copy_all(const struct app *app, const struct sql *from, const struct sql *to)
{
    char *text = sql_text(from, SQL(ALL_SQL));
    json_t *all = json_loads(text, 0, NULL);
    const json_t *schema;
    const char *name;

    json_object_foreach(all, name, schema)
    {
        extension_create(app, to, name, json_string_value(schema));
    }
    json_decref(all);
    free(text);
}
