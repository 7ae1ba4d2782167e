#include "tools/hactl/app/staging.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/text.h"
#include "tools/hactl/app/discard.h"
#include "tools/hactl/app/pace.h"
#include "tools/hactl/gateway/query.h"
#include "trust/requests/http_auth.h"

/* clang-format off */
#define NAME_OF_STAGING \
    "'" LOADER_PREFIX "' || left(encode(sha256(convert_to($1, 'UTF8')), 'hex'), 12)"
#define HOLDER "$1 || '_owner'"
#define OF_MODEL " FROM pg_database d WHERE datname = current_database()"

/* The columns of the locale differ between the majors. */
static const char CREATE_SQL[] =
    "SELECT concat(format('CREATE DATABASE %I TEMPLATE template0 ALLOW_CONNECTIONS false"
    " ENCODING %L LC_COLLATE %L LC_CTYPE %L TABLESPACE %I', $1::text,"
    "  coalesce(j->>'encoding_name', pg_encoding_to_char(encoding)), j->>'datcollate',"
    "  j->>'datctype', (SELECT spcname FROM pg_tablespace WHERE oid = dattablespace)),"
    " ' LOCALE_PROVIDER ' || CASE j->>'datlocprovider' WHEN 'c' THEN"
    "  CASE WHEN to_jsonb(d) ? 'datlocprovider' THEN 'libc' END"
    "  WHEN 'i' THEN 'icu ICU_LOCALE ' WHEN 'b' THEN 'builtin BUILTIN_LOCALE ' END,"
    " quote_literal(coalesce(j->>'datlocale', j->>'daticulocale')),"
    " ' ICU_RULES ' || quote_literal(j->>'daticurules'))"
    " FROM pg_database d, coalesce(nullif($3, '')::jsonb, CASE WHEN " STAGING_IS_OF_ICU("$2")
    "  THEN to_jsonb(d) || jsonb_build_object('datlocprovider', 'i', 'datlocale', $2)"
    "  WHEN $2 <> '' THEN jsonb_build_object('datcollate', $2, 'datctype', $2, 'datlocprovider',"
    "   'c') END, to_jsonb(d)) j"
    " WHERE datname = current_database()";

/* ALTER ... SET would need to know which settings are lists, so the catalog's rows are copied. */
static const char SETTINGS_SQL[] =
    "SELECT (SELECT string_agg(format('INSERT INTO pg_db_role_setting SELECT oid, r, %L"
    "   FROM pg_database, to_regrole(%L) found, coalesce(found::oid, %L) r"
    "   WHERE datname = %L AND r IS NOT NULL', setconfig, nullif(setrole, 0)::regrole,"
    "   CASE setrole WHEN 0 THEN 0 END, $1::text), ';')"
    "  FROM pg_db_role_setting WHERE setdatabase = d.oid),"
    " format('COMMENT ON DATABASE %I IS %L', $1, shobj_description(oid, 'pg_database'))" OF_MODEL;

/* TimescaleDB must neither run its jobs nor maintain its catalog while a dump fills it. */
static const char MARK_SQL[] =
    "SELECT format('ALTER DATABASE %I SET " STAGING_MARK " = %L', $1::text, $2::text),"
    " (SELECT format('ALTER DATABASE %I SET timescaledb.restoring = on', $1)"
    "  FROM pg_available_extensions WHERE name = 'timescaledb')";

static const char ROLE_SQL[] =
    "SELECT (SELECT 'CREATE ROLE " LOADER_GROUP "' WHERE to_regrole('" LOADER_GROUP "') IS NULL),"
    " format('CREATE ROLE %1$I IN ROLE " LOADER_GROUP "; CREATE ROLE %3$I ROLE %1$I, %2$I;"
    "  ALTER DATABASE %1$I OWNER TO %3$I; REVOKE ALL ON DATABASE %1$I FROM PUBLIC;"
    "  GRANT ALL ON DATABASE %1$I TO %1$I; GRANT CREATE ON DATABASE %1$I TO %2$I;"
    "  ALTER DATABASE %1$I ALLOW_CONNECTIONS true', $1::text, $2::text, " HOLDER ")";

static const char GRANTS_SQL[] =
    "SELECT format('ALTER DATABASE %1$I CONNECTION LIMIT %2$s;"
    "  REVOKE ALL ON DATABASE %1$I FROM %3$s, %4$I', $1::text, datconnlimit, datdba::regrole,"
    "  " HOLDER "),"
    " (SELECT string_agg(format('GRANT %s ON DATABASE %I TO %s %s', privilege_type, $1,"
    "   coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'),"
    "   CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END), ';')"
    "  FROM aclexplode(coalesce(datacl, acldefault('d', datdba))))" OF_MODEL;

static const char END_SESSIONS_SQL[] =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
    " WHERE datname = current_database() AND pid <> pg_backend_pid()";

/* An index's function may rely on the application's search_path. No name of this query does. */
static const char TABLES_SQL[] =
    "SELECT format('SET search_path = pg_catalog, %s', string_agg(quote_ident(nspname), ','))"
    " FROM pg_namespace WHERE nspname !~ '^pg_'"
    " UNION ALL SELECT format('ANALYZE %s', oid::regclass) FROM pg_class"
    " WHERE oid >= 16384 AND relkind IN ('r', 'm', 'p') AND NOT relispartition";

static const char RENAME_SQL[] =
    "SELECT format('ALTER DATABASE %1$I RENAME TO %2$I; ALTER DATABASE %2$I SET " STAGING_MARK
    " = %3$L', $1::text, $2::text, $3::text)";

/* $1 is the name of the staging database. */
static const char SET_ASIDE_SQL[] =
    "SELECT format('ALTER DATABASE %I RENAME TO %I', datname, $1::text || '_' || oid)"
    " FROM pg_database WHERE datname = $1"
    " UNION ALL SELECT format('ALTER ROLE %1$I NOLOGIN; ALTER ROLE %1$I RENAME TO %2$I', rolname,"
    "  $1 || '_' || oid) FROM pg_roles WHERE rolname IN ($1, " HOLDER ")";
static const char NEXT_UNUSED_SQL[] =
    "SELECT min(datname::text) FROM pg_database WHERE starts_with(datname, $1) AND datname > $2::name";
static const char DROP_ROLES_SQL[] =
    "SELECT format('DROP OWNED BY %1$I; DROP ROLE %1$I', rolname) FROM pg_roles"
    " WHERE starts_with(rolname, $1)";
/* clang-format on */

static void
keep_name(char out[SQL_NAME_MAX], char *take_name)
{
    (void)text_copy(out, SQL_NAME_MAX, take_name);
    free(take_name);
}

void
staging_reset_session(const struct staging *s)
{
    char *path = sql_text(&s->superuser, SQL("SELECT " STAGING_OWNERS_PATH));

    sql_run(&s->loader,
            SQL("RESET standard_conforming_strings; SET client_min_messages = warning"));
    sql_run(&s->loader, SQL("SELECT pg_catalog.set_config('search_path', $1, false)", path));
    free(path);
}

/* The role can log in only for this moment. The commit of the swap waits for all earlier ones. */
void
staging_reconnect(struct staging *s)
{
    const struct sql *control = &s->app->control;
    char password[HTTP_AUTH_NONCE_SIZE];

    http_auth_nonce(password);
    char *verifier = MUST(query_verifier(s->name, password));

    sql_close(&s->loader);
    sql_run_each(control,
                 control,
                 SQL("SELECT format('ALTER ROLE %I LOGIN PASSWORD %L', $1::text, $2::text),"
                     " format('ALTER ROLE %I SET pg_stat_statements.track = none', $1)",
                     s->name,
                     verifier));
    free(verifier);
    s->loader = sql_open_as(&s->app->primary, s->name, s->name, password);
    sql_run_each(
        control, control, SQL("SELECT format('ALTER ROLE %I NOLOGIN', $1::text)", s->name));
    sql_run(&s->loader, SQL("SET synchronous_commit = off; SET exit_on_error = off"));
    staging_reset_session(s);
    s->acting[0] = '\0';
}

static void
create_database(const struct staging *s, const struct sql *control, const char *of_dump)
{
    const char *chosen = s->app->change.context->options.app.locale;

    sql_run_each(
        s->model, control, SQL(CREATE_SQL, s->name, chosen != NULL ? chosen : "", of_dump));
}

/* PostgreSQL stores these texts in the encoding of the database whose session writes them. */
static void
copy_settings_and_comment(const struct staging *s)
{
    struct sql inside = sql_open(&s->app->primary, s->name);

    sql_run_each(s->model, &inside, SQL(SETTINGS_SQL, s->name));
    sql_close(&inside);
}

static void
open_sessions(struct staging *s)
{
    const struct app *app = s->app;

    sql_run_each(&app->control, &app->control, SQL(ROLE_SQL, s->name, s->owner));
    copy_settings_and_comment(s);
    sql_run_each(&app->control, &app->control, SQL(MARK_SQL, s->name, app->name));
    s->superuser = sql_open(&app->primary, s->name);
    /* The first one keeps event triggers from firing. */
    sql_run(&s->superuser,
            SQL("SET session_replication_role = replica; SET exit_on_error = off; SET jit = off;"
                "SET standard_conforming_strings = on"));
    staging_reconnect(s);
}

static void
end_sessions_in(const struct sql *control, const char *database)
{
    sql_run(
        control,
        SQL("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1", database));
}

static void
set_aside(const struct app *app, const char *name)
{
    discard_tables(app, name);
    end_sessions_in(&app->control, name);
    sql_run_each(&app->control, &app->control, SQL(SET_ASIDE_SQL, name));
}

void
staging_begin(struct staging *s, const struct app *app, const struct sql *model)
{
    *s = (struct staging){.app = app, .model = model};
    keep_name(s->name, sql_text(&app->control, SQL("SELECT " NAME_OF_STAGING, app->name)));
    keep_name(s->owner, sql_text(model, SQL("SELECT pg_get_userbyid(datdba)" OF_MODEL)));
    set_aside(app, s->name);
    create_database(s, &app->control, "");
    open_sessions(s);
}

bool
staging_change_locale(struct staging *s, const char *locale)
{
    sql_close(&s->loader);
    sql_close(&s->superuser);
    set_aside(s->app, s->name);
    s->has_grants = false;
    struct err refusal = s->app->err;

    create_database(s, &(struct sql){s->app->control.conn, &refusal}, locale);
    if (refusal.code != HA_OK) {
        create_database(s, &s->app->control, "");
    }
    open_sessions(s);
    return refusal.code == HA_OK;
}

void
staging_become(struct staging *s, const char *role)
{
    if (strcmp(s->acting, role) == 0) {
        return;
    }
    /* This role can have no other members than those of the database's owner. */
    const bool is_implicit = strcmp(role, "pg_database_owner") == 0;

    sql_run_each(
        &s->superuser,
        &s->superuser,
        SQL("SELECT format('GRANT %I TO %I', $1::name, $2::name) WHERE $1 <> $2 AND NOT EXISTS "
            "(SELECT FROM pg_auth_members WHERE pg_get_userbyid(roleid) = $1 AND "
            "pg_get_userbyid(member) = $2)",
            is_implicit ? s->owner : role,
            s->name));
    sql_run(&s->loader, SQL("SELECT pg_catalog.set_config('role', $1, false)", role));
    (void)text_copy(s->acting, sizeof s->acting, role);
}

void
staging_give_to(const struct staging *s, const char *role)
{
    sql_run_each(
        &s->superuser,
        &s->superuser,
        SQL("SELECT format('REASSIGN OWNED BY %I TO %I', $1::text, $2::text)", s->name, role));
}

void
staging_copy_grants(struct staging *s)
{
    if (!s->has_grants) {
        s->has_grants = true;
        sql_run_each(s->model, &s->app->control, SQL(GRANTS_SQL, s->name));
    }
}

void
staging_dismiss_loader(struct staging *s)
{
    if (s->loader.conn == NULL) {
        return;
    }
    sql_close(&s->loader);
    staging_give_to(s, s->owner);
    sql_run_each(&s->superuser,
                 &s->superuser,
                 SQL("SELECT format('DROP OWNED BY %1$I; DROP ROLE %1$I', $1::text)", s->name));
    sql_run(&s->superuser, SQL(END_SESSIONS_SQL));
}

/* ANALYZE runs the expressions of an index as the owner of its table. If one of them fails, the
 * other tables still get their statistics. */
void
staging_end(struct staging *s)
{
    staging_dismiss_loader(s);
    sql_run(&s->superuser, SQL("SET search_path = pg_catalog; SET synchronous_commit = off"));
    pace_run_each(&s->superuser, &s->app->control, TABLES_SQL);
    sql_close(&s->superuser);
    staging_copy_grants(s);
}

void
staging_remove(const struct app *app)
{
    struct err ignored = {0};
    const struct sql control = {app->control.conn, &ignored};
    char prefix[SQL_NAME_MAX];
    char name[SQL_NAME_MAX] = "";

    keep_name(prefix, sql_text(&control, SQL("SELECT " NAME_OF_STAGING, app->name)));
    do {
        keep_name(name, sql_text(&control, SQL(NEXT_UNUSED_SQL, prefix, name)));
        discard_tables(app, name);
        discard_database(app, &control, name);
    } while (*name != '\0');
    sql_run_each(&control, &control, SQL(DROP_ROLES_SQL, prefix));
}

bool
staging_give_up(const struct app *app, const char *database)
{
    struct err err = app->err;
    const struct sql control = {app->control.conn, &err};
    char staging[SQL_NAME_MAX];

    keep_name(staging, sql_text(&control, SQL("SELECT " NAME_OF_STAGING, app->name)));
    sql_run_each(&control, &control, SQL(RENAME_SQL, database, staging, app->name));
    return err.code == HA_OK;
}

/* A session that arrives in between prevents the renaming, and the database is dropped whole. */
void
staging_discard_each(const struct app *app, const char *const *statement)
{
    char *staging = sql_text(&app->control, SQL("SELECT " NAME_OF_STAGING, app->name));
    char *name;

    while (*(name = sql_text(&app->control, statement)) != '\0') {
        end_sessions_in(&app->control, name);
        const bool is_renamed = staging_give_up(app, name);

        discard_tables(app, staging);
        discard_database(app, &app->control, is_renamed ? staging : name);
        free(name);
    }
    free(name);
    free(staging);
}
