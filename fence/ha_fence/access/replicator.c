/*
 * replicator.c - the replication role runs no SQL but what copying a server needs.
 *
 * pg_rewind and the agent of a standby ask their questions in SQL, so that role has to log in to
 * a database, where it could do all that PUBLIC may: write to tables, fill the disk with large
 * objects, hold locks, change its own password. Privileges cannot take that away from one role.
 * Here its sessions may only read the system catalogs, and call built-in functions that change
 * nothing. The hooks are set at its login, so other sessions do not pay for them.
 */
#include "fence/ha_fence/access/replicator.h"

#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "catalog/pg_proc.h"
#include "executor/executor.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "fence/ha_fence/standby/newest.h"

/* What pg_rewind, the agent and the worker that copies failover slots call. */
static const char *const VOLATILE_FUNCTIONS[] = {
    "pg_control_checkpoint",
    "pg_current_wal_flush_lsn",
    "pg_current_wal_insert_lsn",
    "pg_is_in_recovery",
    "pg_last_wal_replay_lsn",
    "pg_ls_dir",
    "pg_read_binary_file",
    "pg_stat_file",
    "pg_tablespace_size",
    "set_config",
};

/* Before PostgreSQL 14, pg_rewind copies its list of blocks into a temporary table. */
#if PG_VERSION_NUM >= 140000
#define MAY_USE_TEMPORARY_TABLE false
#else
#define MAY_USE_TEMPORARY_TABLE true
#endif

static char *replication_role = NULL;
static bool is_replicator = false;

static ClientAuthentication_hook_type prev_authentication = NULL;
static ExecutorStart_hook_type prev_executor_start = NULL;
static ProcessUtility_hook_type prev_process_utility = NULL;
static object_access_hook_type prev_object_access = NULL;
static emit_log_hook_type prev_emit_log = NULL;

/* A superuser could unload this module, and may be the one that the agent works as. In a failed
 * transaction the catalogs cannot be asked, and nothing runs but its end. */
static void
refuse(const char *what)
{
    if (IsTransactionState() && !superuser_arg(GetSessionUserId())) {
        ereport(ERROR,
                (errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
                 errmsg("permission denied: the replication role may not use %s", what),
                 errhint("This role is reserved for Hawser's standbys. Create another role for "
                         "other work.")));
    }
}

static bool
is_allowed_table(Oid table)
{
    return table < FirstNormalObjectId ||
           (MAY_USE_TEMPORARY_TABLE && isTempNamespace(get_rel_namespace(table)));
}

static void
confine_executor_start(QueryDesc *query, int eflags)
{
    const PlannedStmt *stmt = query->plannedstmt;

    if (query->operation != CMD_SELECT || stmt->hasModifyingCTE || stmt->rowMarks != NIL) {
        refuse("a statement that writes");
    }
    for (int i = 0; i < list_length(stmt->rtable); i++) {
        const RangeTblEntry *entry = list_nth(stmt->rtable, i);

        if (entry->rtekind == RTE_RELATION && !is_allowed_table(entry->relid)) {
            refuse(get_rel_name(entry->relid));
        }
    }
    (prev_executor_start != NULL ? prev_executor_start : standard_ExecutorStart)(query, eflags);
}

static bool
is_allowed_function(Oid function)
{
    const char *name;

    if (function >= FirstNormalObjectId) {
        return false;
    }
    if (func_volatile(function) != PROVOLATILE_VOLATILE) {
        return true;
    }
    name = get_func_name(function);
    for (size_t i = 0; i < lengthof(VOLATILE_FUNCTIONS); i++) {
        if (strcmp(name, VOLATILE_FUNCTIONS[i]) == 0) {
            return true;
        }
    }
    return false;
}

static void
confine_object_access(ObjectAccessType access, Oid catalog, Oid object, int part, void *arg)
{
    if (access == OAT_FUNCTION_EXECUTE && !is_allowed_function(object)) {
        refuse(get_func_name(object));
    }
    if (prev_object_access != NULL) {
        prev_object_access(access, catalog, object, part, arg);
    }
}

static bool
is_allowed_command(const Node *node)
{
    if (MAY_USE_TEMPORARY_TABLE && IsA(node, CreateStmt)) {
        return ((const CreateStmt *)node)->relation->relpersistence == RELPERSISTENCE_TEMP;
    }
    if (MAY_USE_TEMPORARY_TABLE && IsA(node, CopyStmt)) {
        const CopyStmt *copy = (const CopyStmt *)node;

        return copy->is_from &&
               isTempNamespace(get_rel_namespace(RangeVarGetRelid(copy->relation, NoLock, false)));
    }
    return IsA(node, VariableSetStmt) || IsA(node, VariableShowStmt);
}

/* A standby asks this for each fresh read. It is replication, and shows no data, so it is kept from
 * the log and from modules such as pgaudit and pg_stat_statements. Only this very text is. */
static bool
is_fresh_read_question(void)
{
    return debug_query_string != NULL && strcmp(debug_query_string, FENCE_NEWEST_QUESTION) == 0;
}

static void
filter_log(ErrorData *report)
{
    if (report->elevel == LOG && is_fresh_read_question()) {
        report->output_to_server = false;
    } else if (prev_emit_log != NULL) {
        prev_emit_log(report);
    }
}

static void
confine_process_utility(PlannedStmt *stmt,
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
    const ProcessUtility_hook_type next = prev_process_utility != NULL && !is_fresh_read_question()
                                              ? prev_process_utility
                                              : standard_ProcessUtility;

    if (!is_allowed_command(stmt->utilityStmt)) {
        refuse(CreateCommandName(stmt->utilityStmt));
    }
#if PG_VERSION_NUM >= 140000
    next(stmt, text, is_read_only_tree, context, params, env, dest, completion);
#else
    next(stmt, text, context, params, env, dest, completion);
#endif
}

/* A parallel worker has no login, and so no hooks; but its leader starts the same plan first. */
static void
confine_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status != STATUS_OK || strcmp(port->user_name, replication_role) != 0) {
        return;
    }
    is_replicator = true;
    prev_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = confine_executor_start;
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = confine_process_utility;
    prev_object_access = object_access_hook;
    object_access_hook = confine_object_access;
    prev_emit_log = emit_log_hook;
    emit_log_hook = filter_log;
}

bool
fence_is_replicator(void)
{
    return is_replicator;
}

void
fence_init_replicator(void)
{
    DefineCustomStringVariable(
        "ha_fence.replication_role",
        "The role that may run only the SQL that is needed to copy a server.",
        NULL,
        &replication_role,
        "",
        PGC_SIGHUP,
        GUC_NOT_IN_SAMPLE,
        NULL,
        NULL,
        NULL);
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = confine_authentication;
}
