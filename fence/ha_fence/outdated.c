/*
 * A backend receives cache invalidations from before its login on, and reads them when a
 * transaction begins. A commit sends them before it is acknowledged, and a standby when it replays
 * the commit. So no acknowledged change escapes a later question. A change of any role or database
 * counts, because a wrong `on` costs only a new connection.
 */
#include "fence/ha_fence/outdated.h"

#include "postgres.h"

#include <sys/stat.h>

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "libpq/auth.h"
#include "libpq/crypt.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "fence/gateway_login.h"

static ClientAuthentication_hook_type prev_authentication = NULL;
static bool unused_setting = false;
static bool has_catalog_changed = false;
static TimestampTz loaded_at_login = 0;

/* pg_db_role_setting has no cache, and so no invalidations of its own that a callback would see. */
void
fence_outdate_sessions(const Node *statement)
{
    if (IsA(statement, AlterRoleSetStmt) || IsA(statement, AlterDatabaseSetStmt)) {
        CacheInvalidateCatalog(DatabaseRelationId);
    }
}

static void
note_change(Datum arg, int cache, uint32 hash)
{
    has_catalog_changed = true;
}

/* A role whose VALID UNTIL has passed has no password. */
static bool
has_password(const char *role)
{
#if PG_VERSION_NUM >= 150000
    const char *why = NULL;
#else
    char *why = NULL;
#endif

    return get_role_password(role, &why) != NULL;
}

/* Beside a broken file of settings, a reload takes pg_hba.conf and leaves PgReloadTime alone. */
int64_t
fence_rules_changed_at(void)
{
    struct stat rules;

    if (stat(HbaFileName, &rules) != 0) {
        return GetCurrentTimestamp();
    }
    const TimestampTz written_at =
        time_t_to_timestamptz(rules.st_mtim.tv_sec) + rules.st_mtim.tv_nsec / 1000;

    return Max(written_at, PgReloadTime);
}

static const char *
show_outdated(void)
{
    if (MyProcPort == NULL || !IsTransactionState()) {
        return "on";
    }
#if PG_VERSION_NUM >= 170000
    if (MyDatabaseHasLoginEventTriggers) { /* a trigger may refuse the next client */
        return "on";
    }
#endif
    AcceptInvalidationMessages(); /* a standby may have waited for replay in this statement */
    const bool is_current = has_password(MyProcPort->user_name) && !has_catalog_changed &&
                            fence_rules_changed_at() == loaded_at_login;

    return is_current ? "off" : "on";
}

static void
outdated_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    loaded_at_login = PgReloadTime;
}

void
fence_init_outdated(void)
{
    DefineCustomBoolVariable(GATEWAY_OUTDATED_SETTING,
                             "Whether a new login might be refused, or get other settings.",
                             NULL,
                             &unused_setting,
                             false,
                             PGC_INTERNAL,
                             GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                             NULL,
                             NULL,
                             show_outdated);
    CacheRegisterSyscacheCallback(AUTHOID, note_change, 0);
    CacheRegisterSyscacheCallback(AUTHMEMROLEMEM, note_change, 0);
    CacheRegisterSyscacheCallback(DATABASEOID, note_change, 0);
#if PG_VERSION_NUM >= 150000
    CacheRegisterSyscacheCallback(PARAMETERACLOID, note_change, 0);
#endif
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = outdated_authentication;
}
