/*
 * A backend receives cache invalidations from before its login on, and reads them when a
 * transaction begins. A commit sends them before it is acknowledged, and a standby when it replays
 * the commit. So no acknowledged change escapes a later question. A change of any role or database
 * counts, because a wrong `on` costs only a new connection.
 */
#include "fence/ha_fence/gateway/outdated.h"

#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "libpq/auth.h"
#include "libpq/crypt.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "fence/gateway_login.h"
#include "fence/ha_fence/access/admission.h"
#include "fence/ha_fence/gateway/leftovers.h"
#include "fence/ha_fence/gateway/pooling.h"
#include "fence/ha_fence/gateway/resting.h"
#include "fence/pooled_mark.h"

static ClientAuthentication_hook_type prev_authentication = NULL;
static bool unused_setting = false;
static bool has_catalog_changed = false;
static bool has_changed_defaults = false; /* in this transaction */
static TimestampTz loaded_at_login = 0;

/* PgBouncer asks nothing before it gives a connection to the next client. */
static void
close_pools_at_commit(XactEvent event, void *arg)
{
    if (event == XACT_EVENT_COMMIT && has_changed_defaults) {
        for (int place = 0; place < MaxConnections; place++) {
            fence_resting_ask(place);
            (void)fence_resting_is_closing(place);
        }
    }
    has_changed_defaults &= event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT;
}

/* pg_db_role_setting has no cache, and so no invalidations of its own that a callback would see. */
void
fence_outdate_sessions(const Node *statement)
{
    static bool is_watching = false;

    if (!IsA(statement, AlterRoleSetStmt) && !IsA(statement, AlterDatabaseSetStmt)) {
        return;
    }
    CacheInvalidateCatalog(DatabaseRelationId);
    has_changed_defaults = true;
    if (!is_watching) {
        RegisterXactCallback(close_pools_at_commit, NULL);
        is_watching = true;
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

static bool
is_outdated(void)
{
#if PG_VERSION_NUM >= 170000
    if (MyDatabaseHasLoginEventTriggers) { /* a trigger may refuse the next client */
        return true;
    }
#endif
    AcceptInvalidationMessages(); /* a standby may have waited for replay in this statement */
    return !has_password(MyProcPort->user_name) || has_catalog_changed ||
           fence_rules_changed_at() != loaded_at_login || fence_leftovers_remain();
}

/* Before PostgreSQL 16, a client's query of pg_settings calls this too. */
static const char *
show_outdated(void)
{
    if (MyProcPort == NULL || !IsTransactionState()) {
        return "on";
    }
    if (pooled_has_mark(debug_query_string, KEPT_MARK)) {
        fence_leftovers_reseed();
    }
    return is_outdated() ? "on" : "off";
}

/* No client has the connection during PgBouncer's reset, so nobody gets an error. */
void
fence_end_if_outdated(const Node *statement)
{
    if (!IsA(statement, DiscardStmt) || !pooled_has_mark(debug_query_string, POOLED_MARK) ||
        MyProcPort == NULL || fence_is_lent_by_transaction()) {
        return;
    }
    fence_leftovers_reseed();
    if (is_outdated()) {
        whereToSendOutput = DestNone;
        proc_exit(0);
    }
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
                             "Whether a new login might be refused, or get a different session.",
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
