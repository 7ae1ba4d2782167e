/*
 * fresh.c - the session's side of fresh reads: docs/internals/protocol.md, section 9.
 *
 * The wait is where a message arrives (input.c): outside a transaction the session holds no
 * snapshot and no lock there. No error can be raised at that point, so the wait leaves a verdict,
 * and the hooks of the statement act on it. They are set at the login, and only on a standby.
 */
#include "fence/ha_fence/standby/fresh.h"

#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/catalog.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "executor/executor.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/interrupt.h"
#include "replication/walsender.h"
#include "tcop/utility.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"
#include "utils/timeout.h"
#if PG_VERSION_NUM >= 140000
#include "utils/wait_event.h"
#endif

#include "fence/ha_fence/access/gateway_role.h"
#include "fence/ha_fence/access/replicator.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/standby/asker.h"
#include "fence/ha_fence/standby/input.h"
#include "fence/ha_fence/standby/messages.h"

#define SETTING "hawser.standby_reads"
#define ASK_AGAIN_US 50000 /* the question may have failed, or the primary may be another one */
#define BEHIND_US 100000   /* after one read has waited in vain, the next ones fail soon */
#define LONG_ARRIVAL 4096  /* more bytes may wait behind so many */
#define POLL_LEAST_US 50   /* nothing tells when a record is replayed */
#define POLL_MOST_US 10000

enum { READS_ANY, READS_FRESH };

/* Of the newest message that could begin a read. */
enum verdict {
    VERDICT_NOT_ASKED,
    VERDICT_FRESH,
    VERDICT_NO_PRIMARY,
    VERDICT_NOT_IN_FORCE,
    VERDICT_CANCELLED,
    VERDICT_NO_ANSWER,
    VERDICT_BEHIND,
    VERDICT_BLOCKED,
};

static int standby_reads = READS_ANY;
static enum verdict verdict = VERDICT_NOT_ASKED;
static bool is_watching = false;
static bool can_watch = false;   /* as the postmaster found */
static uint64_t fresh_up_to = 0; /* these bytes of the client had come before a successful wait */

/* In REPEATABLE READ a verdict belongs to the transaction's snapshot: no later wait changes it. */
static struct {
    bool is_set;
    enum verdict verdict;
} kept;

static ClientAuthentication_hook_type prev_authentication = NULL;
static ExecutorStart_hook_type prev_executor_start = NULL;
static ProcessUtility_hook_type prev_process_utility = NULL;
static object_access_hook_type prev_object_access = NULL;

static void
count(uint64_t *counter, uint64_t n) /* NOLINT(readability-non-const-parameter): it is written */
{
    __atomic_add_fetch(counter, n, __ATOMIC_RELAXED);
}

/* ---- the statement ---- */

static enum verdict
verdict_now(void)
{
    return kept.is_set ? kept.verdict : verdict;
}

/* A gateway reads only what a login needs. Without a primary it gets the roles that this server
 * itself checks a login against, or not even a client that accepts old data could connect. */
static bool
is_in_doubt(void)
{
    return standby_reads == READS_FRESH && verdict_now() != VERDICT_FRESH && RecoveryInProgress() &&
           !(verdict_now() == VERDICT_NO_PRIMARY && fence_is_gateway_role(MyProcPort->user_name));
}

static const char *
why_not_fresh(void)
{
    switch (verdict_now()) {
    case VERDICT_NO_PRIMARY:
        return "the cluster has no primary";
    case VERDICT_NOT_IN_FORCE:
        return "fresh reads are not enabled on this standby, so it cannot wait for the newest "
               "commits";
    case VERDICT_NO_ANSWER:
        return "this standby cannot reach a working primary to check that it is up to date";
    case VERDICT_BEHIND:
        return fence_replay_look() == PULSE_REPLAY_PAUSED
                   ? "WAL replay is paused on this standby"
                   : "this standby has not replayed the primary's newest commit yet";
    case VERDICT_BLOCKED:
        return "your own transaction blocks WAL replay on this standby";
    default:
        return is_watching ? SETTING
                   " was changed too late for the standby to check that it is up to date. Set it "
                   "in a separate statement, before the query or transaction begins"
                           : "this build of PostgreSQL cannot make a read wait for WAL replay";
    }
}

/* The code of a conflict with recovery, which clients of a standby must repeat in any case. */
FENCE_RARE static void
refuse_read(void)
{
    if (verdict_now() == VERDICT_CANCELLED) {
        ereport(
            ERROR,
            (errcode(ERRCODE_QUERY_CANCELED), errmsg("canceling statement due to user request")));
    }
    count(&fence_shared->reads.n_refused, 1);
    ereport(ERROR,
            (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
             errmsg("this read could be stale: %s", why_not_fresh()),
             verdict_now() == VERDICT_NO_ANSWER && fence_asker_fault()[0] != '\0'
                 ? errdetail("The last request to the primary failed: %s", fence_asker_fault())
                 : 0,
             errhint("Try again, or use another server. To allow reads that might be out of "
                     "date, run SET " SETTING " = 'any'.")));
}

/* Whoever looks into a standby that is behind needs pg_stat_activity and its like, which join the
 * lists of roles and databases. A user's function or domain is among the invalItems. */
static bool
shows_data(const PlannedStmt *stmt)
{
    for (int i = 0; i < list_length(stmt->relationOids); i++) {
        const Oid relation = list_nth_oid(stmt->relationOids, i);

        if (relation >= FirstNormalObjectId ||
            (!IsSharedRelation(relation) && get_rel_relkind(relation) != RELKIND_VIEW)) {
            return true;
        }
    }
    return stmt->invalItems != NIL;
}

/* A primary renames no database that has a session, but replay does. Another database may have that
 * name now, whose commits this session would never see. */
static void
end_if_renamed(void)
{
    if (!IsTransactionState()) {
        return;
    }
    AcceptInvalidationMessages();
    HeapTuple row = SearchSysCache1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));

    if (!HeapTupleIsValid(row)) {
        return;
    }
    if (strcmp(NameStr(((Form_pg_database)GETSTRUCT(row))->datname), MyProcPort->database_name) !=
        0) {
        ereport(FATAL,
                (errcode(ERRCODE_ADMIN_SHUTDOWN),
                 errmsg("terminating connection because database \"%s\" was renamed. Reconnect to "
                        "use the current database",
                        MyProcPort->database_name)));
    }
    ReleaseSysCache(row);
}

static void
fresh_executor_start(QueryDesc *query, int eflags)
{
    end_if_renamed();
    if (is_in_doubt() && shows_data(query->plannedstmt)) {
        refuse_read();
    }
    (prev_executor_start != NULL ? prev_executor_start : standard_ExecutorStart)(query, eflags);
}

static void
fresh_process_utility(PlannedStmt *stmt,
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

    end_if_renamed();
    if (is_in_doubt() && (IsA(stmt->utilityStmt, CopyStmt) || IsA(stmt->utilityStmt, CallStmt))) {
        refuse_read();
    }
#if PG_VERSION_NUM >= 140000
    next(stmt, text, is_read_only_tree, context, params, env, dest, completion);
#else
    next(stmt, text, context, params, env, dest, completion);
#endif
}

/* Large objects, sequences and names are read without a plan, and a fast-path call has none. */
static bool
function_shows_data(Oid function)
{
    static const char *const PREFIXES[] = {"lo_", "loread", "pg_sequence", "to_reg"};
    const char *name = function < FirstNormalObjectId ? get_func_name(function) : NULL;

    for (size_t i = 0; name != NULL && i < lengthof(PREFIXES); i++) {
        if (strncmp(name, PREFIXES[i], strlen(PREFIXES[i])) == 0) {
            return true;
        }
    }
    return name == NULL;
}

static void
fresh_object_access(ObjectAccessType access, Oid catalog, Oid object, int part, void *arg)
{
    if (access == OAT_FUNCTION_EXECUTE && is_in_doubt() && function_shows_data(object)) {
        refuse_read();
    }
    if (prev_object_access != NULL) {
        prev_object_access(access, catalog, object, part, arg);
    }
}

/* ---- the wait ---- */

struct wait {
    uint64_t ticket;
    struct fence_answer answer; /* to a question that was sent after the ticket was drawn */
    uint64_t began_ns;
    long us;       /* since then */
    long asked_us; /* when it drew its newest ticket */
};

/* PostgreSQL would do both as soon as it has the message. */
static void
take_signals(void)
{
    CHECK_FOR_INTERRUPTS();
    if (ConfigReloadPending) {
        ConfigReloadPending = false;
        ProcessConfigFile(PGC_SIGHUP);
    }
}

/* VERDICT_NOT_ASKED while it goes on. A promoted server's own fence takes over. */
static enum verdict
judge_wait(struct wait *w)
{
    const long limit_us = fence_reads_wait_ms * 1000L;

    if (fence_asker_has_replayed(&w->answer) || !RecoveryInProgress()) {
        return VERDICT_FRESH;
    }
    if (fence_reads_wait_ms == 0) {
        return VERDICT_NOT_IN_FORCE;
    }
    if (QueryCancelPending) {
        return VERDICT_CANCELLED;
    }
    if (w->answer.ticket != 0 && IsTransactionOrTransactionBlock() && fence_replay_waits_for_me()) {
        return VERDICT_BLOCKED;
    }
    if (w->us < limit_us && (w->us < BEHIND_US || !fence_asker_is_behind())) {
        return VERDICT_NOT_ASKED;
    }
    if (w->us >= limit_us) {
        fence_asker_set_behind();
    }
    if (w->answer.ticket != 0) {
        return VERDICT_BEHIND;
    }
    return fence_has_primary ? VERDICT_NO_ANSWER : VERDICT_NO_PRIMARY;
}

/* The first answer stays the goal, or a busy primary would never be reached. But the WAL of a
 * primary that was replaced may never arrive. */
static void
wait_a_little(struct wait *w)
{
    struct fence_answer newest;

    if (w->ticket == 0 || w->us - w->asked_us >= ASK_AGAIN_US) {
        const uint64_t ticket = fence_asker_draw();

        w->ticket = w->ticket == 0 ? ticket : w->ticket;
        w->asked_us = w->us;
    }
    if (w->answer.ticket != 0) {
        pg_usleep(Min(Max(w->us / 4, POLL_LEAST_US), POLL_MOST_US));
    }
    newest = fence_asker_await(w->ticket, ASK_AGAIN_US);
    if (newest.ticket >= w->ticket && newest.timeline != w->answer.timeline) {
        w->answer = newest;
    }
    w->us = (long)((fence_now_ns() - w->began_ns) / 1000);
}

static uint32
wait_event(void)
{
#if PG_VERSION_NUM >= 170000
    static uint32 event = 0;

    if (event == 0) {
        event = WaitEventExtensionNew("HawserFreshRead");
    }
    return event;
#else
    return PG_WAIT_EXTENSION;
#endif
}

/* A whole message has come, so the session is not idle. PostgreSQL notices only after the wait. */
static void
stop_idle_timeouts(void)
{
    if (get_timeout_active(IDLE_IN_TRANSACTION_SESSION_TIMEOUT)) {
        disable_timeout(IDLE_IN_TRANSACTION_SESSION_TIMEOUT, false);
    }
#if PG_VERSION_NUM >= 140000
    if (get_timeout_active(IDLE_SESSION_TIMEOUT)) {
        disable_timeout(IDLE_SESSION_TIMEOUT, false);
    }
#endif
}

static enum verdict
wait_until_fresh(void)
{
    struct wait w = {.began_ns = fence_now_ns()};
    enum verdict found;

    stop_idle_timeouts();
    QueryCancelPending = false; /* PostgreSQL ignores one that came while the session was idle */
    while ((found = judge_wait(&w)) == VERDICT_NOT_ASKED) {
        pgstat_report_wait_start(wait_event());
        wait_a_little(&w);
        pgstat_report_wait_end();
        take_signals();
    }
    if (w.ticket != 0) {
        count(&fence_shared->reads.n_waits, 1);
        count(&fence_shared->reads.waited_us, (uint64_t)w.us);
    }
    return found;
}

/* One wait serves all that the client has sent before it, however many reads bring that in. */
static enum verdict
wait_once(size_t len)
{
    if (fence_input_received() <= fresh_up_to) {
        return VERDICT_FRESH;
    }
    const uint64_t sent = fence_input_received() + (len >= LONG_ARRIVAL ? fence_input_queued() : 0);
    const enum verdict found = wait_until_fresh();

    fresh_up_to = found == VERDICT_FRESH ? sent : 0;
    return found;
}

static void
on_transaction_event(XactEvent event, void *unused)
{
    (void)unused;
    if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) {
        kept.is_set = false;
    }
}

/* A failed transaction has had its last event, unless a savepoint can revive it. */
static bool
has_lasting_snapshot(void)
{
    return FirstSnapshotSet && IsolationUsesXactSnapshot() &&
           (IsTransactionState() || IsSubTransaction());
}

/* Where no wait seems needed the old verdict is dropped, so that a misjudged read fails. */
static void
on_arrival(const char *bytes, size_t len)
{
    if (!RecoveryInProgress()) {
        return;
    }
    take_signals();
    const unsigned messages = fence_messages_judge(bytes, len);

    if (!kept.is_set && has_lasting_snapshot()) {
        kept.is_set = true;
        kept.verdict = verdict;
    }
    const bool stays_in_snapshot =
        kept.is_set && IsTransactionBlock() && (messages & MESSAGES_CONTROL) == 0;
    const bool may_read = (messages & MESSAGES_READ) != 0;

    if (standby_reads == READS_FRESH && may_read && !stays_in_snapshot) {
        verdict = wait_once(len);
    } else if (may_read || kept.is_set || !IsTransactionOrTransactionBlock()) {
        verdict = VERDICT_NOT_ASKED;
    }
}

/* ---- the beginning ---- */

static void
fresh_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status != STATUS_OK || am_walsender || fence_is_replicator() || !RecoveryInProgress()) {
        return;
    }
    fence_messages_begin();
    is_watching = fence_input_watch(on_arrival);
    if (!is_watching) {
        __atomic_store_n(&fence_shared->reads.state, PULSE_READS_UNABLE, __ATOMIC_RELAXED);
    }
    RegisterXactCallback(on_transaction_event, NULL);
    prev_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = fresh_executor_start;
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = fresh_process_utility;
    prev_object_access = object_access_hook;
    object_access_hook = fresh_object_access;
}

struct pulse_reads
fence_fresh_look(void)
{
    struct pulse_reads reads = fence_shared->reads;
    const bool is_unable = !can_watch || reads.state == PULSE_READS_UNABLE;

    reads.state = standby_reads != READS_FRESH || fence_reads_wait_ms == 0 ? PULSE_READS_ANY
                  : is_unable && RecoveryInProgress()                      ? PULSE_READS_UNABLE
                  : !fence_has_primary                                     ? PULSE_READS_NO_PRIMARY
                  : fence_asker_is_behind() && RecoveryInProgress()        ? PULSE_READS_REFUSED
                                                                           : PULSE_READS_FRESH;
    return reads;
}

/* Outside the reserved prefix: a server with an older module takes the name, and ignores it. */
void
fence_init_fresh(void)
{
    static const struct config_enum_entry CHOICES[] = {
        {.name = "any", .val = READS_ANY}, {.name = "fresh", .val = READS_FRESH}, {.name = NULL}};

    DefineCustomEnumVariable(SETTING,
                             "Whether a read on a standby sees every acknowledged commit.",
                             "With fresh, a read sees every acknowledged commit or fails. With "
                             "any, it may return older data.",
                             &standby_reads,
                             READS_ANY,
                             CHOICES,
                             PGC_USERSET,
                             GUC_NOT_IN_SAMPLE,
                             NULL,
                             NULL,
                             NULL);
    can_watch = fence_input_find();
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = fresh_authentication;
}
