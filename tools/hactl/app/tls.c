#include "tools/hactl/app/tls.h"

#include <strings.h>

#include "tools/hactl/common/environment.h"
#include "trust/secrets/without_tls.h"

/* clang-format off */
#define HAS_GROUP "to_regrole('" WITHOUT_TLS_GROUP "') IS NOT NULL"

static const char TOO_EARLY_SQL[] =
    "SELECT 'all roles may connect without TLS until the update to this release is complete. Run"
    " this command again then' WHERE NOT " HAS_GROUP;

static const char UNKNOWN_SQL[] =
    "SELECT format('there is no role %s', $1::text) WHERE $1 NOT IN (SELECT rolname FROM pg_roles)";

/* The agent adds all roles when it creates the group. */
static const char GRANT_SQL[] =
    "SELECT format('GRANT " WITHOUT_TLS_GROUP " TO %I', $1::text) WHERE " HAS_GROUP;

static const char REVOKE_SQL[] =
    "SELECT format('REVOKE " WITHOUT_TLS_GROUP " FROM %I GRANTED BY %s', $1::text,"
    " grantor::regrole) FROM pg_auth_members WHERE roleid = '" WITHOUT_TLS_GROUP "'::regrole"
    " AND pg_get_userbyid(member) = $1";
/* clang-format on */

void
tls_check(struct app *app)
{
    const struct app_options *o = &app->change.context->options.app;

    if (o->demands_tls) {
        sql_refuse(&app->control, SQL(TOO_EARLY_SQL));
    } else if (o->forgoes_tls && app->err.code == HA_OK &&
               strcasecmp(environment_or("HA_CLIENT_TLS", ""), "required") == 0) {
        (void)err_set(
            &app->err,
            HA_EINVAL,
            "--no-tls cannot be used, because HA_CLIENT_TLS=required allows no exemption");
    }
}

void
tls_apply(struct app *app)
{
    const struct app_options *o = &app->change.context->options.app;

    if (o->forgoes_tls || o->demands_tls) {
        sql_refuse(&app->control, SQL(UNKNOWN_SQL, app->name));
        sql_run_each(
            &app->control, &app->control, SQL(o->forgoes_tls ? GRANT_SQL : REVOKE_SQL, app->name));
    }
}
