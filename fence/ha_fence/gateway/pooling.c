/*
 * pooling.c - the hooks of a connection that PgBouncer lends to one client after another.
 *
 * Only such a connection has them. They follow the server's answers, and report the client's state
 * before each ReadyForQuery that frees the connection (fence/pooled_state.h).
 */
#include "fence/ha_fence/gateway/pooling.h"

#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "libpq/libpq.h"
#include "miscadmin.h"
#include "parser/analyze.h"
#include "replication/walsender.h"
#include "tcop/pquery.h"
#include "tcop/utility.h"
#include "utils/guc.h"

#include "fence/ha_fence/access/gateway_role.h"
#include "fence/ha_fence/gateway/described.h"
#include "fence/ha_fence/gateway/kept_settings.h"
#include "fence/pooled_mark.h"
#include "fence/pooled_state.h"

#if PG_VERSION_NUM >= 190000
#define JUMBLE_STATE const JumbleState
#else
#define JUMBLE_STATE JumbleState
#endif

#define UNNAMED_CONTEXT "unnamed prepared statement" /* of exec_parse_message() */

enum pooling { POOLING_OFF = 0, POOLING_IS_SESSION, POOLING_IS_TRACKED, POOLING_IS_UNTRACKED };

static int asked_pooling = POOLING_OFF;
static enum pooling pooling = POOLING_OFF; /* stays when the setting is reset */

static const PQcommMethods *core = NULL;
static PQcommMethods ours;
static post_parse_analyze_hook_type prev_analyze = NULL;
static ExecutorRun_hook_type prev_executor_run = NULL;
static ProcessUtility_hook_type prev_process_utility = NULL;

static char last_answer = 0;
static bool is_analysis_unnamed = false;
static bool is_last_parse_unnamed = false;
static bool is_unnamed_unbound = false; /* since the last ReadyForQuery */
static bool is_portal_described = false;
static bool has_reset_failed = false;

static void
put_parameter(const char *name, const char *value)
{
    char body[POOLED_MESSAGE_MAX];
    const int len = snprintf(body, sizeof body, POOLED_PREFIX "%s%c%s", name, 0, value);

    (void)core->putmessage('S', body, (size_t)len + 1);
}

/* Go's lib/pq sends a Sync between the Parse of the unnamed statement and its Bind. PgBouncer
 * leaves a client its connection while the last answer is not ReadyForQuery, and a parameter may
 * come at any time. */
static int
put_ready(const char *status, size_t len)
{
    const bool is_idle = status[0] == 'I';

    if (is_idle) {
        kept_settings_report(pooling == POOLING_IS_TRACKED ? put_parameter : NULL);
    }
    if (is_idle && pooling == POOLING_IS_TRACKED) {
        described_report(put_parameter);
    }
    const int rc = core->putmessage('Z', status, len);

    if (is_idle && is_unnamed_unbound) {
        put_parameter("awaits", "Bind");
    }
    is_unnamed_unbound = false;
    return rc;
}

static int
follow_answer(char type, const char *body, size_t len)
{
    switch (type) {
    case 'N': /* notices and parameters come between any two answers */
    case 'S':
        return core->putmessage(type, body, len);
    case 'Z':
        last_answer = type;
        return put_ready(body, len);
    case '1': /* ParseComplete */
        is_last_parse_unnamed = is_analysis_unnamed;
        is_unnamed_unbound |= is_analysis_unnamed;
        is_analysis_unnamed = false;
        break;
    case 't': /* ParameterDescription, which answers the Describe of a statement */
        if (pooling == POOLING_IS_TRACKED && !(last_answer == '1' && is_last_parse_unnamed)) {
            described_note_statement(last_answer == '1', body, len);
        }
        break;
    case 'T': /* RowDescription or NoData */
    case 'n':
        is_portal_described = last_answer == '2';
        break;
    default:
        is_analysis_unnamed = is_unnamed_unbound = is_portal_described = false;
        break;
    }
    last_answer = type;
    return core->putmessage(type, body, len);
}

/* PgBouncer would lend a connection whose reset has failed, with the last client's state. */
static int
pooling_putmessage(char type, const char *body, size_t len)
{
    has_reset_failed |= type == 'E' && pooled_has_mark(debug_query_string, POOLED_MARK);
    if (type == 'Z' && has_reset_failed) {
        ereport(FATAL,
                (errmsg("terminating a pooled connection that could not be reset. The gateway "
                        "opens a new one, and no action is needed")));
    }
    return pooling == POOLING_IS_SESSION ? core->putmessage(type, body, len)
                                         : follow_answer(type, body, len);
}

static void
pooling_analyze(ParseState *state,
#if PG_VERSION_NUM >= 140000
                Query *query,
                JUMBLE_STATE *jumble)
#else
                Query *query)
#endif
{
    is_analysis_unnamed |= strcmp(CurrentMemoryContext->name, UNNAMED_CONTEXT) == 0;
    if (prev_analyze != NULL) {
#if PG_VERSION_NUM >= 140000
        prev_analyze(state, query, jumble);
#else
        prev_analyze(state, query);
#endif
    }
}

/* `text` tells the client's statement from those that its functions run. */
static void
check_statement(const char *text)
{
    if (pooling == POOLING_IS_TRACKED && ActivePortal != NULL && ActivePortal->sourceText == text &&
        ActivePortal->prepStmtName != NULL && ActivePortal->atStart) {
        described_check(ActivePortal->prepStmtName, is_portal_described);
    }
}

/* The executor of a SELECT starts in Bind, before the client could describe the portal. */
static void
pooling_executor_run(QueryDesc *query,
                     ScanDirection direction,
#if PG_VERSION_NUM >= 180000
                     uint64 count)
#else
                     uint64 count,
                     bool is_once)
#endif
{
    const ExecutorRun_hook_type next =
        prev_executor_run != NULL ? prev_executor_run : standard_ExecutorRun;

    check_statement(query->sourceText);
#if PG_VERSION_NUM >= 180000
    next(query, direction, count);
#else
    next(query, direction, count, is_once);
#endif
}

/* True if the statement was PgBouncer's SET of a parameter. No other module sees those, or each
 * value would be an entry of pg_stat_statements. */
static bool
take_parameter(const Node *statement)
{
    VariableSetStmt *set = (VariableSetStmt *)statement;

    if (pooling != POOLING_IS_TRACKED || !IsA(statement, VariableSetStmt) ||
        set->kind != VAR_SET_VALUE ||
        strncmp(set->name, POOLED_PREFIX, strlen(POOLED_PREFIX)) != 0) {
        return false;
    }
    const char *name = set->name + strlen(POOLED_PREFIX);
    const char *value = ExtractSetVariableArgs(set);

    return kept_settings_take(name, value) || described_take(name, value);
}

static void
pooling_process_utility(PlannedStmt *stmt,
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
    const Node *node = stmt->utilityStmt;
    const bool is_discard_all =
        IsA(node, DiscardStmt) && ((const DiscardStmt *)node)->target == DISCARD_ALL;
    /* Inside a transaction block a SET has its use even if it ends there. */
    const bool is_lone_set = IsA(node, VariableSetStmt) &&
                             !((const VariableSetStmt *)node)->is_local &&
                             context == PROCESS_UTILITY_TOPLEVEL && !IsTransactionBlock();

    if (take_parameter(node)) {
        return;
    }
    check_statement(text);
#if PG_VERSION_NUM >= 140000
    next(stmt, text, is_read_only_tree, context, params, env, dest, completion);
#else
    next(stmt, text, context, params, env, dest, completion);
#endif
    if (is_discard_all) {
        described_forget();
    }
    if (is_lone_set) {
        kept_settings_check(pooling == POOLING_IS_TRACKED);
    }
}

/* A client's startup packet can have the parameters, so the look-up of roles must not take any. */
static void
assign_pooling(int value, void *extra)
{
    (void)extra;
    if (value == POOLING_OFF || pooling != POOLING_OFF || MyProcPort == NULL || am_walsender ||
        !IsNormalProcessingMode() || fence_is_gateway_role(MyProcPort->user_name)) {
        return;
    }
    pooling = (enum pooling)value;
    core = PqCommMethods;
    ours = *core;
    ours.putmessage = pooling_putmessage;
    PqCommMethods = &ours;
    if (pooling == POOLING_IS_SESSION) {
        return;
    }
    prev_analyze = post_parse_analyze_hook;
    post_parse_analyze_hook = pooling_analyze;
    prev_executor_run = ExecutorRun_hook;
    ExecutorRun_hook = pooling_executor_run;
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = pooling_process_utility;
}

bool
fence_is_lent_by_transaction(void)
{
    return pooling > POOLING_IS_SESSION || asked_pooling > POOLING_IS_SESSION;
}

void
fence_init_pooling(void)
{
    static const struct config_enum_entry VALUES[] = {
        {"off", POOLING_OFF, false},
        {POOLING_SESSION, POOLING_IS_SESSION, false},
        {POOLING_TRACKED, POOLING_IS_TRACKED, false},
        {POOLING_UNTRACKED, POOLING_IS_UNTRACKED, false},
        {NULL, 0, false},
    };

    DefineCustomEnumVariable(POOLING_SETTING,
                             "How PgBouncer shares this connection among its clients.",
                             NULL,
                             &asked_pooling,
                             POOLING_OFF,
                             VALUES,
                             PGC_USERSET,
                             GUC_NO_SHOW_ALL | GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE,
                             NULL,
                             assign_pooling,
                             NULL);
}
