#include "fence/ha_fence/health/room_statements.h"

#include "fence/ha_fence/health/room.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "executor/executor.h"
#include "tcop/utility.h"
#include "utils/lsyscache.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/room_wal.h"

static ExecutorStart_hook_type next_executor_start = NULL;
static ProcessUtility_hook_type next_process_utility = NULL;
static emit_log_hook_type prev_emit_log = NULL;

static bool
is_logged(Oid relation)
{
    return OidIsValid(relation) && get_rel_persistence(relation) == RELPERSISTENCE_PERMANENT;
}

/* `node` is a plan or COPY FROM. A plan takes a stronger lock on a table whose rows it changes or
 * locks than on a table that it only reads. */
static bool
changes_logged_table(const Node *node)
{
    ListCell *cell;

    if (IsA(node, CopyStmt)) {
        return is_logged(RangeVarGetRelid(((const CopyStmt *)node)->relation, NoLock, true));
    }
    foreach(cell, ((const PlannedStmt *)node)->rtable) {
        const RangeTblEntry *entry = lfirst(cell);

        if (entry->rtekind == RTE_RELATION && entry->rellockmode > AccessShareLock &&
            is_logged(entry->relid)) {
            return true;
        }
    }
    return false;
}

/* Changes that grow no file still leave WAL, which stays while an archive or a slot needs it. */
FENCE_RARE static void
admit(const Node *node)
{
    if (fence_room_work != ROOM_WORK_FREES && !RecoveryInProgress()) {
        const struct room_verdict verdict = fence_room_judge(ROOM_BEGINS, -1, 0);

        if (verdict.fails && (verdict.disk == ROOM_OWN_DISK || changes_logged_table(node))) {
            fence_room_fail(&verdict);
        }
    }
}

static void
room_executor_start(QueryDesc *query, int eflags)
{
    if (*fence_room_is_short && (eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0 &&
        (query->operation != CMD_SELECT || query->plannedstmt->hasModifyingCTE ||
         query->plannedstmt->rowMarks != NIL)) {
        admit((const Node *)query->plannedstmt);
    }
    next_executor_start(query, eflags);
}

static enum room_work
work_of(const Node *node)
{
    switch (nodeTag(node)) {
    case T_DropStmt:
    case T_DropdbStmt:
    case T_DropOwnedStmt:
    case T_DropSubscriptionStmt:
    case T_TruncateStmt:
    case T_DiscardStmt:
        return ROOM_WORK_FREES;
    case T_VacuumStmt: /* only with FULL do its files grow */
#if PG_VERSION_NUM >= 190000
    case T_RepackStmt:
#else
    case T_ClusterStmt:
#endif
    case T_ReindexStmt:
        return ROOM_WORK_REWRITES;
    case T_CreatedbStmt:
    case T_AlterDatabaseStmt:
        return ROOM_WORK_COPIES;
    default:
        return ROOM_WORK_OTHER;
    }
}

#if PG_VERSION_NUM >= 140000
#define UTILITY_ARGUMENTS stmt, text, is_read_only_tree, context, params, env, dest, completion
#else
#define UTILITY_ARGUMENTS stmt, text, context, params, env, dest, completion
#endif

static void
room_process_utility(PlannedStmt *stmt,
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
    const Node *node = stmt->utilityStmt;
    const enum room_work work = work_of(node);
    const volatile enum room_work outer = fence_room_work;

    if (IsA(node, TransactionStmt) && ((const TransactionStmt *)node)->gid != NULL) {
        fence_room_wal_commit(); /* COMMIT PREPARED waits before its transaction's own commit */
    } else if (IsA(node, CopyStmt) && ((const CopyStmt *)node)->is_from && *fence_room_is_short) {
        admit(node);
    } else if (IsA(node, CreateStmt) || IsA(node, CreateTableAsStmt) || IsA(node, IndexStmt) ||
               IsA(node, CreateSeqStmt) || IsA(node, CreatedbStmt)) {
        fence_room_require_inodes();
    }
    if (work == ROOM_WORK_OTHER) {
        next_process_utility(UTILITY_ARGUMENTS);
        return;
    }
    fence_room_work = work;
    PG_TRY();
    {
        next_process_utility(UTILITY_ARGUMENTS);
    }
    PG_FINALLY();
    {
        fence_room_work = outer;
    }
    PG_END_TRY();
}

static void
room_xact(XactEvent event, void *arg)
{
    if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE ||
        event == XACT_EVENT_PARALLEL_PRE_COMMIT) {
        fence_room_wal_commit();
        return;
    }
    if (fence_room_transaction.is_used) {
        fence_room_transaction = (struct room_transaction){0};
    }
    fence_room_wal_end();
}

static void
room_emit_log(ErrorData *report)
{
    fence_room_wal_reword(report);
    fence_room_note(report);
    if (prev_emit_log != NULL) {
        prev_emit_log(report);
    }
}

void
fence_init_room_statements(void)
{
    RegisterXactCallback(room_xact, NULL);
    next_executor_start = ExecutorStart_hook != NULL ? ExecutorStart_hook : standard_ExecutorStart;
    ExecutorStart_hook = room_executor_start;
    next_process_utility =
        ProcessUtility_hook != NULL ? ProcessUtility_hook : standard_ProcessUtility;
    ProcessUtility_hook = room_process_utility;
    prev_emit_log = emit_log_hook;
    emit_log_hook = room_emit_log;
}
