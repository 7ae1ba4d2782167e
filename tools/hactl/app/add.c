/*
 * hactl app add: creates an application's role and database. Each statement runs only if it is
 * still needed, so a repetition completes an interrupted run.
 *
 * An existing role keeps its password, unless it is adopted. That happens if the file has the line
 * "adopt" after the hash, or if the role has neither a login nor a password, as after app restore.
 */
#include <stdlib.h>
#include <string.h>

#include "base/quote.h"
#include "base/text.h"
#include "tools/hactl/app/app.h"
#include "tools/hactl/app/reader.h"
#include "tools/hactl/app/system_role.h"
#include "tools/hactl/app/tls.h"
#include "tools/hactl/common/editor.h"

/* clang-format off */
static const char STATE_SQL[] =
    "SELECT coalesce((SELECT CASE WHEN " APP_IS_REMOVED " THEN 'removed' ELSE 'active' END"
    "  FROM pg_roles WHERE rolname = $1),"
    " (SELECT 'taken' FROM pg_database WHERE datname = $1), 'free')";

static const char ROLE_SQL[] =
    "SELECT format('CREATE ROLE %I LOGIN CONNECTION LIMIT %s PASSWORD %L', $1::text, $3::int,"
    "  $2::text) WHERE $1 NOT IN (SELECT rolname FROM pg_roles)"
    " UNION ALL SELECT format('ALTER ROLE %1$I LOGIN PASSWORD %2$L;"
    " ALTER ROLE %1$I RESET " APP_REMOVED "', $1, $2) FROM pg_roles"
    "  WHERE rolname = $1 AND " APP_IS_REMOVED;

/* SQL, on pg_authid as `a`. The member of a superuser's role could become that superuser. */
#define IS_ADOPTABLE \
    "a.oid IN (SELECT datdba FROM pg_database WHERE datname = $1) AND NOT " APP_IS_SYSTEM_ROLE \
    " AND NOT EXISTS (SELECT FROM pg_roles s WHERE s.rolsuper" \
    "  AND pg_has_role(a.oid, s.oid, 'MEMBER'))"

static const char UNADOPTABLE_SQL[] =
    "SELECT format('%s cannot be adopted. Only a role that owns the database of the same name, and"
    " is neither a superuser nor a system role, can become an application', $1::name)"
    " WHERE NOT EXISTS (SELECT FROM pg_authid a WHERE rolname = $1 AND " IS_ADOPTABLE ")";

static const char IS_BARE_SQL[] =
    "SELECT FROM pg_authid a WHERE rolname = $1 AND NOT rolcanlogin AND rolpassword IS NULL"
    " AND " IS_ADOPTABLE " AND a.oid NOT IN (SELECT oid FROM pg_roles WHERE " APP_IS_REMOVED ")";

/* A role that could log in before keeps its limit. */
static const char ADOPT_SQL[] =
    "SELECT format('ALTER ROLE %I LOGIN CONNECTION LIMIT %s PASSWORD %L', rolname,"
    " CASE WHEN rolcanlogin OR rolconnlimit >= 0 THEN rolconnlimit ELSE $3::int END, $2::text)"
    " FROM pg_roles WHERE rolname = $1";

static const char ADOPTED_SQL[] =
    "SELECT format('the existing role %s and its database were adopted, with all their data. The"
    " password of that role has changed, so clients with the old password can no longer log in',"
    " $1::name) UNION ALL SELECT 'other roles now need the privilege CONNECT to use that database'"
    " FROM pg_database WHERE datname = $1 AND datacl IS NULL";

static const char KEPT_SQL[] =
    "SELECT format('the role %s already exists, and keeps its password', rolname) ||"
    " CASE WHEN a.rolpassword = $2 THEN '' ELSE '. That password differs from the one in its"
    " secrets. To renew both, run: ' || $3 END"
    " FROM pg_roles JOIN pg_authid a USING (rolname)"
    " WHERE rolname = $1 AND (" APP_IS_REMOVED ") IS NOT TRUE";

static const char DATABASE_SQL[] =
    "SELECT format('CREATE DATABASE %1$I OWNER %1$I', $1::text)"
    " WHERE $1 NOT IN (SELECT datname FROM pg_database)";

/* Other applications stay out. Rights that an administrator has set since stay as they are. */
static const char REVOKE_SQL[] =
    "SELECT format('REVOKE ALL ON DATABASE %I FROM PUBLIC', datname) FROM pg_database"
    " WHERE datname = $1 AND datacl IS NULL";

static const char LIMIT_SQL[] =
    "SELECT rolconnlimit FROM pg_roles WHERE rolname = $1 AND rolconnlimit >= 0";
/* clang-format on */

void
app_state(struct app *app)
{
    sql_print(&app->control, app->change.context->out, SQL(STATE_SQL, app->name));
}

static void
adopt(const struct app *app, const char *verifier, const char *limit)
{
    const struct sql *control = &app->control;

    sql_refuse(control, SQL(UNADOPTABLE_SQL, app->name));
    sql_run_each(control, control, SQL(ADOPT_SQL, app->name, verifier, limit));
    sql_print(control, app->change.context->out, SQL(ADOPTED_SQL, app->name));
    reader_forget_password(app);
}

static void
print_kept(const struct app *app, const char *verifier)
{
    char command[COMMAND_NAME_MAX + QUOTED_MAX + 32];

    named_snprintf(command,
                   sizeof command,
                   "deploy/hawser app password %s --new",
                   quote_shell(app->name).text);
    sql_print(&app->control, app->change.context->out, SQL(KEPT_SQL, app->name, verifier, command));
}

static void
print_limit(const struct app *app)
{
    char *limit = sql_text(&app->control, SQL(LIMIT_SQL, app->name));
    char statement[QUOTED_MAX + 64];

    if (limit[0] != '\0') {
        (void)snprintf(statement,
                       sizeof statement,
                       "ALTER ROLE %s CONNECTION LIMIT %s",
                       quote_identifier(app->name).text,
                       limit);
        named_fprintf(app->change.context->out,
                      "the role %s is limited to %s connections, so that it cannot use up the "
                      "connections of other applications. To change the limit, run this with "
                      "another number: hactl query --pinned -c %s\n",
                      app->name,
                      limit,
                      quote_shell(statement).text);
    }
    free(limit);
}

void
app_add(struct app *app)
{
    const struct context *c = app->change.context;
    const char *limit =
        c->options.app.connection_limit != NULL ? c->options.app.connection_limit : "-1";
    const struct sql *control = &app->control;
    size_t len;
    char *verifier = editor_read(c->options.words[2], &len, c->err);
    bool adopts = false;

    /* PostgreSQL would take any other text as a password, and might log it. */
    if (verifier == NULL || !text_begins(verifier, "SCRAM-SHA-256$")) {
        (void)err_set(&app->err, HA_EINVAL, "the file must contain a SCRAM password hash");
    } else {
        adopts = strstr(verifier, "\nadopt\n") != NULL;
        verifier[strcspn(verifier, "\r\n")] = '\0';
    }
    tls_check(app);
    if (adopts || sql_has_row(control, SQL(IS_BARE_SQL, app->name))) {
        adopt(app, verifier, limit);
    } else {
        print_kept(app, verifier);
    }
    sql_run_each(control, control, SQL(ROLE_SQL, app->name, verifier, limit));
    app->has_changed = app->err.code == HA_OK;
    sql_run_each(control, control, SQL(DATABASE_SQL, app->name));
    sql_run_each(control, control, SQL(REVOKE_SQL, app->name));
    tls_apply(app);
    print_limit(app);
    free(verifier);
}
