/*
 * changes.c - counts the transactions that may have changed what gateways log in with, or a
 * declared role, database or extension.
 *
 * The agent has no session at rest. It looks at the catalogs when one of these numbers moves on the
 * pulse page. A count too many costs a look, so statements are judged roughly.
 */
#include "fence/ha_fence/status/changes.h"

#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "tcop/utility.h"

#include "fence/ha_fence/catalog/catalog_locks.h"
#include "fence/ha_fence/catalog/lookup_grant.h"
#include "fence/ha_fence/gateway/leftovers.h"
#include "fence/ha_fence/gateway/outdated.h"
#include "fence/ha_fence/gateway/pooled.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/tablespaces.h"
#include "fence/ha_fence/replication/unlogged.h"

static ProcessUtility_hook_type prev_process_utility = NULL;
static bool has_changed_access = false;
static bool has_changed_lookup = false;
static bool is_watching = false; /* for the ends of transactions */

static bool
changes_access(const Node *node)
{
    switch (nodeTag(node)) {
    case T_CreateRoleStmt:
    case T_AlterRoleStmt:
    case T_AlterRoleSetStmt:
    case T_DropRoleStmt:
    case T_GrantRoleStmt:
    case T_DropOwnedStmt:
    case T_CreatedbStmt:
    case T_AlterDatabaseStmt:
    case T_DropdbStmt:
    case T_ReassignOwnedStmt:
        return true;
    case T_RenameStmt:
        return ((const RenameStmt *)node)->renameType == OBJECT_ROLE ||
               ((const RenameStmt *)node)->renameType == OBJECT_DATABASE;
    case T_AlterOwnerStmt:
        return ((const AlterOwnerStmt *)node)->objectType == OBJECT_DATABASE;
    case T_DropStmt: /* an extension also goes with its schema */
        return ((const DropStmt *)node)->removeType == OBJECT_EXTENSION ||
               ((const DropStmt *)node)->removeType == OBJECT_SCHEMA;
    case T_GrantStmt:
        return ((const GrantStmt *)node)->objtype == OBJECT_DATABASE;
    default:
        return false;
    }
}

/* The agent then enters every database, which only a superuser can make it do. */
static bool
changes_lookup(const Node *node, const char *text)
{
    switch (nodeTag(node)) {
    case T_DropOwnedStmt:
    case T_ReassignOwnedStmt:
        return superuser();
    case T_CreateFunctionStmt:
    case T_AlterFunctionStmt:
    case T_AlterOwnerStmt:
    case T_AlterObjectSchemaStmt:
    case T_RenameStmt:
    case T_DropStmt:
    case T_GrantStmt:
        return superuser() && (strcasestr(text, "hawser_verifier") != NULL ||
                               strcasestr(text, "IN SCHEMA pg_catalog") != NULL);
    case T_AlterRoleStmt: /* of the function's owner */
        return superuser() && strcasestr(text, "NOSUPERUSER") != NULL;
    default:
        return false;
    }
}

/* At XACT_EVENT_COMMIT other sessions see the change already. */
static void
changes_xact(XactEvent event, void *arg)
{
    if (event == XACT_EVENT_COMMIT && has_changed_access) {
        (void)__atomic_add_fetch(&fence_shared->changes.n_access, 1, __ATOMIC_RELAXED);
    }
    if (event == XACT_EVENT_COMMIT && has_changed_lookup) {
        (void)__atomic_add_fetch(&fence_shared->changes.n_lookup, 1, __ATOMIC_RELAXED);
    }
    if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) {
        has_changed_access = false;
        has_changed_lookup = false;
    }
}

FENCE_RARE static void
note(const Node *node, const char *text)
{
    has_changed_access |= changes_access(node);
    has_changed_lookup |= changes_lookup(node, text);
    /* Only now, so that the transactions of other sessions do not pay for it. */
    if (!is_watching && (has_changed_access || has_changed_lookup)) {
        RegisterXactCallback(changes_xact, NULL);
        is_watching = true;
    }
}

static void
changes_process_utility(PlannedStmt *stmt,
                        const char *text,
#if PG_VERSION_NUM >= 140000
                        bool is_read_only_tree,
#endif
                        ProcessUtilityContext context,
                        ParamListInfo params,
                        QueryEnvironment *env,
                        DestReceiver *dest,
                        QueryCompletion *completion)
{
    const ProcessUtility_hook_type next =
        prev_process_utility != NULL ? prev_process_utility : standard_ProcessUtility;
    bool is_locked = false;
    bool sets_persistence = false;

    if (!IsA(stmt->utilityStmt, TransactionStmt)) {
        is_locked = fence_catalog_lock(stmt->utilityStmt);
        note(stmt->utilityStmt, text);
        fence_leftovers_note(stmt->utilityStmt);
        fence_outdate_sessions(stmt->utilityStmt);
        fence_end_if_outdated(stmt->utilityStmt);
        fence_end_pooled(stmt->utilityStmt);
        fence_tablespace_check(stmt->utilityStmt);
        sets_persistence = fence_unlogged_is_chosen(stmt->utilityStmt);
    }
#if PG_VERSION_NUM >= 140000
    next(stmt, text, is_read_only_tree, context, params, env, dest, completion);
#else
    next(stmt, text, context, params, env, dest, completion);
#endif
    if (is_locked) { /* other statements, such as ROLLBACK, may have freed `stmt` */
        fence_keep_lookup_grant(stmt->utilityStmt);
        fence_catalog_unlock(stmt->utilityStmt);
    }
    if (sets_persistence) {
        fence_unlogged_drop_marks(stmt->utilityStmt);
    }
}

void
fence_init_changes(void)
{
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = changes_process_utility;
}
