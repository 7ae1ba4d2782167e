#include "tools/hactl/app/reader.h"

#include <stdlib.h>

#include "base/memory.h"
#include "base/quote.h"
#include "base/reader_key.h"
#include "tools/hactl/app/reader_rights.h"
#include "tools/hactl/app/swap.h"
#include "tools/hactl/gateway/query.h"
#include "tools/hactl/gateway/uri.h"
#include "trust/requests/http_auth.h"

#define USUAL_LIMIT "30" /* connections; a dashboard opens one for each of its panels */

/* clang-format off */
#define ROLE_NAME "($1::text || '_readonly')"
#define IS_MARKED "coalesce('hawser.reader_of=' || $1 = ANY (rolconfig), false)"

/* `app restore` creates a dropped role again, with grants but nothing else. */
static const char REFUSALS_SQL[] =
    "SELECT format('the name %s is too long for a read-only login. The limit is 54 bytes',"
    "  $1::text) WHERE octet_length(" ROLE_NAME ") > 63"
    " UNION ALL SELECT format(CASE WHEN rolsuper"
    "  THEN 'the database %s belongs to a superuser, not to an application'"
    "  ELSE 'the application %s was removed. Add it again first' END, datname)"
    "  FROM pg_database JOIN pg_roles r ON r.oid = datdba"
    "  WHERE datname = $1 AND (rolsuper OR " APP_IS_REMOVED ")"
    " UNION ALL SELECT format('a role named %s already exists, and is not the read-only login of"
    " this application. Rename that role first', rolname)"
    "  FROM pg_roles r WHERE rolname = " ROLE_NAME " AND NOT " IS_MARKED
    "  AND (rolcanlogin OR rolsuper OR rolcreaterole OR rolcreatedb OR rolreplication"
    "   OR rolbypassrls OR EXISTS (SELECT FROM pg_auth_members WHERE r.oid IN (roleid, member))"
    "   OR EXISTS (SELECT FROM pg_shdepend WHERE refobjid = r.oid AND (deptype = 'o'"
    "    OR dbid <> 0 AND dbid NOT IN (SELECT d.oid" SWAP_KEPT " UNION SELECT oid FROM pg_database"
    "     WHERE datdba = (SELECT datdba FROM pg_database WHERE datname = $1)))))";

static const char KEY_SQL[] =
    "SELECT format('CREATE ROLE " READER_KEY_ROLE " PASSWORD %L', $1::text)"
    " WHERE to_regrole('" READER_KEY_ROLE "') IS NULL";

/* $2: the limit that was given, or "". */
static const char ROLE_SQL[] =
    "SELECT concat(CASE WHEN oid IS NULL THEN format('CREATE ROLE %I;', name) END,"
    " format('ALTER ROLE %1$I CONNECTION LIMIT %2$s; ALTER ROLE %1$I SET hawser.reader_of = %3$L;"
    "  ALTER ROLE %1$I SET default_transaction_read_only = on', name, coalesce(nullif($2, '')::int,"
    "  CASE WHEN " IS_MARKED " THEN rolconnlimit END, " USUAL_LIMIT "), $1))"
    " FROM concat" ROLE_NAME " name LEFT JOIN pg_roles ON rolname = name";

static const char SALT_SQL[] =
    "SELECT format('ALTER ROLE %I SET hawser.reader_salt = %L', $1::text, $2::text)";

static const char PASSWORD_SQL[] =
    "SELECT left(encode(sha256(convert_to(k.rolpassword || salt, 'UTF8')), 'hex'), 40)"
    " FROM pg_authid k, pg_roles r, unnest(r.rolconfig) salt"
    " WHERE k.rolname = '" READER_KEY_ROLE "'"
    " AND k.rolpassword <> '' AND r.rolname = $1 AND salt LIKE 'hawser.reader_salt=%'";

static const char HAS_PASSWORD_SQL[] =
    "SELECT FROM pg_authid WHERE rolname = $1 AND rolpassword <> ''";

/* The salt comes after the grants, so an interrupted first run is completed by the next. */
static const char HAS_SALT_SQL[] =
    "SELECT FROM pg_roles, unnest(rolconfig) s"
    " WHERE rolname = $1 AND s LIKE 'hawser.reader_salt=%'";

static const char SUMMARY_SQL[] =
    "SELECT format('The role %s can read the database %s, and cannot change it. It is limited to"
    " %s connections.', rolname, $2::text, rolconnlimit) FROM pg_roles"
    " WHERE rolname = $1 AND rolconnlimit >= 0";
/* clang-format on */

char *
reader_find(const struct app *app)
{
    return sql_text(&app->control,
                    SQL("SELECT rolname FROM pg_roles WHERE rolname = " ROLE_NAME " AND " IS_MARKED,
                        app->name));
}

void
reader_admit(const struct app *app, const char *database)
{
    char *role = reader_find(app);

    if (*role != '\0') {
        reader_rights_carry(app, role, database);
    }
    free(role);
}

void
reader_shut_out(const struct app *app, const char *database)
{
    char *role = reader_find(app);

    if (*role != '\0') {
        reader_rights_allow_connection(app, role, database, false);
    }
    free(role);
}

void
reader_forget_password(const struct app *app)
{
    char *role = reader_find(app);

    if (*role != '\0' && sql_has_row(&app->control, SQL(HAS_PASSWORD_SQL, role))) {
        sql_run_each(&app->control,
                     &app->control,
                     SQL("SELECT format('ALTER ROLE %I PASSWORD NULL', $1::text)", role));
        named_fprintf(app->change.context->out,
                      "the read-only login has lost its password too. To get a new one, run: hactl "
                      "app url %s --read-only\n",
                      quote_shell(app->name).text);
    }
    free(role);
}

static void
create_key(const struct app *app)
{
    char random[HTTP_AUTH_NONCE_SIZE];

    http_auth_nonce(random);
    char *verifier = MUST(query_verifier(READER_KEY_ROLE, random));

    sql_run_each(&app->control, &app->control, SQL(KEY_SQL, verifier));
    free(verifier);
}

static bool
can_log_in(const struct app *app, const char *role, const char *password)
{
    struct err err = app->err;
    struct sql_server server = app->primary;

    server.err = &err;
    struct sql s = sql_log_in(&server, app->name, role, password);

    sql_close(&s);
    return err.code == HA_OK;
}

/* Returns the password, to be freed. A role without one is new, or its application was removed. */
static char *
provide_password(struct app *app, const char *role)
{
    static const char SET[] =
        "SELECT format('ALTER ROLE %I LOGIN PASSWORD %L', $1::text, $2::text)";
    const struct sql *control = &app->control;
    char *password = sql_text(control, SQL(PASSWORD_SQL, role));
    const bool is_new = app->change.context->options.app.renews_password || *password == '\0' ||
                        !sql_has_row(control, SQL(HAS_PASSWORD_SQL, role));

    if (is_new) {
        char salt[HTTP_AUTH_NONCE_SIZE];

        http_auth_nonce(salt);
        sql_run_each(control, control, SQL(SALT_SQL, role, salt));
        free(password);
        password = sql_text(control, SQL(PASSWORD_SQL, role));
    }
    if (sql_is_well(control) && *password == '\0') {
        (void)err_set(&app->err,
                      HA_EFAILED,
                      "the role " READER_KEY_ROLE
                      " has lost its password, from which the passwords of "
                      "read-only logins are derived. Drop that role");
    } else if (sql_is_well(control) && (is_new || !can_log_in(app, role, password))) {
        char *verifier = MUST(query_verifier(role, password));

        sql_run_each(control, control, SQL(SET, role, verifier));
        free(verifier);
    }
    return password;
}

void
app_url(struct app *app)
{
    const struct context *c = app->change.context;
    const char *limit = c->options.app.connection_limit;
    const struct sql *control = &app->control;

    app_demand_database(app);
    sql_refuse(control, SQL(REFUSALS_SQL, app->name));
    sql_run_each(control, control, SQL(ROLE_SQL, app->name, limit != NULL ? limit : ""));
    app->has_changed = app->err.code == HA_OK;
    create_key(app);
    char *role = reader_find(app);

    reader_rights_grant(app, role, !sql_has_row(control, SQL(HAS_SALT_SQL, role)));
    char *password = provide_password(app, role);

    sql_print(control, c->err, SQL(SUMMARY_SQL, role, app->name));
    if (app->err.code == HA_OK) {
        const struct uri_options login = {.user = role, .database = app->name};

        uri_print_of_reader(app->primary.picture, &login, password, c->out);
    }
    free(password);
    free(role);
}
