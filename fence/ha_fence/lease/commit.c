/*
 * commit.c - before the commit record, and after it; and the commands.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/lwlock.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/lease/standbys.h"
#include "fence/ha_fence/standby/newest.h"

static ExecutorStart_hook_type prev_executor_start = NULL;
static ProcessUtility_hook_type prev_process_utility = NULL;

static bool wrote_wal = false; /* before the commit record, so the commit waits for standbys */
static XLogRecPtr two_phase_end = InvalidXLogRecPtr; /* of COMMIT PREPARED's own record */

static volatile sig_atomic_t is_wait_guarded = false;

static struct held_signal {
    struct sigaction core;        /* PostgreSQL's handler, once it is replaced */
    volatile sig_atomic_t is_due; /* it came during the wait */
} cancel, terminate;

static bool
standbys_are_defined(void)
{
#ifdef SYNC_STANDBY_DEFINED /* since the minor releases of May 2025 */
    const int status = ((volatile WalSndCtlData *)WalSndCtl)->sync_standbys_status;

    return (status & SYNC_STANDBY_INIT) != 0
               ? (status & SYNC_STANDBY_DEFINED) != 0
               : SyncRepStandbyNames != NULL && SyncRepStandbyNames[0] != '\0';
#else
    return ((volatile WalSndCtlData *)WalSndCtl)->sync_standbys_defined;
#endif
}

/* The log says that standbys have every commit. A superuser who empties the setting lets all that
 * wait go on, and the next ones not wait, until the agent has put it back. */
static bool
standbys_are_promised(void)
{
    const struct lease_layout *page = fence_page();

    return page != NULL && __atomic_load_n(&page->is_synchronous, __ATOMIC_SEQ_CST) != 0;
}

bool
fence_commit_is_stored(uint64_t lsn)
{
    return __atomic_load_n(&WalSndCtl->lsn[SYNC_REP_WAIT_FLUSH], __ATOMIC_ACQUIRE) >= lsn ||
           !(standbys_are_defined() || standbys_are_promised());
}

/*
 * True when this commit should have waited for the standbys and they have not confirmed it:
 * the wait was cancelled. PostgreSQL would acknowledge such a commit with a warning. `is_commit`
 * is false for PREPARE, which never waits for the replay.
 */
static bool
sync_wait_was_cancelled(XLogRecPtr end, bool is_commit)
{
    int mode = SYNC_REP_WAIT_FLUSH;
    XLogRecPtr confirmed;
    bool is_defined;

    if (!SyncRepRequested() || !(standbys_are_defined() || standbys_are_promised())) {
        return false;
    }
    if (synchronous_commit == SYNCHRONOUS_COMMIT_REMOTE_WRITE) {
        mode = SYNC_REP_WAIT_WRITE;
    } else if (synchronous_commit == SYNCHRONOUS_COMMIT_REMOTE_APPLY && is_commit) {
        mode = SYNC_REP_WAIT_APPLY;
    }
#ifdef PG_HAVE_8BYTE_SINGLE_COPY_ATOMICITY
    /* The position only grows. The WAL sender that woke this session still holds the lock. */
    if (__atomic_load_n(&WalSndCtl->lsn[mode], __ATOMIC_ACQUIRE) >= end) {
        return false;
    }
#endif
    LWLockAcquire(SyncRepLock, LW_SHARED);
    confirmed = WalSndCtl->lsn[mode];
    /* The checkpointer wakes those who wait before it clears the flag, both under this lock. */
    is_defined = standbys_are_defined();
    LWLockRelease(SyncRepLock);
    return confirmed < end && (is_defined || standbys_are_promised());
}

/* A session that asks for less than a standby's disk is promised nothing. */
static bool
was_confirmed_by_others(XLogRecPtr end)
{
    return SyncRepRequested() && synchronous_commit >= SYNCHRONOUS_COMMIT_REMOTE_FLUSH &&
           standbys_are_promised() && !fence_standbys_have(fence_page(), end);
}

/*
 * A wait that is cancelled or terminated would make the transaction visible, and its repetition
 * would succeed on the strength of a row that no standby has. So the client is cut, the process
 * goes on waiting, and it gets the signal afterwards. Only a shutdown, which comes from the
 * postmaster, ends the wait; the other sessions, which end too, show nothing from then on.
 */
static void
on_signal(int signum, siginfo_t *info, void *context)
{
    struct held_signal *held = signum == SIGINT ? &cancel : &terminate;
    const int saved = errno;

    if (is_wait_guarded && info->si_pid != PostmasterPid) {
        held->is_due = true;
        fence_cut_in_handler();
    } else {
        if (is_wait_guarded && fence_has_client()) {
            __atomic_store_n(&fence_shared->shows_unconfirmed, 1, __ATOMIC_SEQ_CST);
        }
        if ((held->core.sa_flags & SA_SIGINFO) != 0) { /* from PostgreSQL 19 on */
            held->core.sa_sigaction(signum, info, context);
        } else {
            held->core.sa_handler(signum);
        }
    }
    errno = saved;
}

/* A background worker may ignore the signal, or have no handler. */
static void
replace_handler(int signum, struct held_signal *held)
{
    struct sigaction own;

    (void)sigaction(signum, NULL, &held->core);
    own = held->core;
    if (own.sa_handler != SIG_IGN && own.sa_handler != SIG_DFL) {
        own.sa_sigaction = on_signal;
        own.sa_flags |= SA_SIGINFO;
        (void)sigaction(signum, &own, NULL);
    }
}

/* Before the commit record, where a signal that has come already is still an error. */
static void
guard_wait(void)
{
    static bool has_handlers = false;

    if (!standbys_are_promised() || !SyncRepRequested()) {
        return;
    }
    if (!has_handlers) {
        has_handlers = true;
        replace_handler(SIGINT, &cancel);
        replace_handler(SIGTERM, &terminate);
    }
    is_wait_guarded = true;
    CHECK_FOR_INTERRUPTS();
}

#if PG_VERSION_NUM >= 190000
#define CALL_HANDLER(handler, signal) handler(signal, &(pg_signal_info){0})
#else
#define CALL_HANDLER(handler, signal) handler(signal)
#endif

/* Not through the handler of a background worker, which may raise FATAL: that is a PANIC here. */
static void
end_guard(void)
{
    is_wait_guarded = false;
    if (terminate.is_due) {
        terminate.is_due = false;
        CALL_HANDLER(die, SIGTERM);
    }
    if (cancel.is_due) {
        cancel.is_due = false;
        CALL_HANDLER(StatementCancelHandler, SIGINT);
    }
}

/* A commit record does not say that its client was told before any standby had it. A message in the
 * same transaction says so to tools/habackup/wal/commits.c. Autovacuum tells nobody. */
static void
mark_unwaited_commit(void)
{
    const bool waits = synchronous_commit >= SYNCHRONOUS_COMMIT_REMOTE_FLUSH && !fence_is_off;

    if (!waits && XactLastRecEnd != InvalidXLogRecPtr && MyBackendType != B_AUTOVAC_WORKER &&
        (standbys_are_promised() || standbys_are_defined())) {
        (void)fence_newest_insert();
    }
}

/* The record is written: from here on nothing may fail, only stay silent. */
static void
after_commit(XLogRecPtr end, bool is_commit)
{
    enum lease_fault fault;

    if (!fence_has_client() || !fence_is_active()) {
        return;
    }
    fence_expect_ack();
    /* The count may wait, so the lease is checked after it. */
    const bool is_of_others = end != InvalidXLogRecPtr && was_confirmed_by_others(end);

    fault = fence_await();
    if (fault != LEASE_LIVE) {
        fence_cut(lease_fault_text(fault));
    } else if (end != InvalidXLogRecPtr && sync_wait_was_cancelled(end, is_commit)) {
        fence_cut("the wait for synchronous replication was cancelled");
    } else if (is_of_others) {
        fence_cut("the required synchronous standbys have not confirmed the commit");
    }
}

LEASE_HOT static void
fence_xact(XactEvent event, void *arg)
{
    const bool has_xid = TransactionIdIsValid(GetTopTransactionIdIfAny());

    (void)arg;
    switch (event) {
    case XACT_EVENT_PRE_COMMIT:
    case XACT_EVENT_PRE_PREPARE:
        /* The last moment for an error: once the commit record is written, a successor may have
         * received it, and "failed" would be as wrong as "committed". */
        if (has_xid) {
            fence_require();
            guard_wait();
            mark_unwaited_commit();
        }
        wrote_wal = XactLastRecEnd != InvalidXLogRecPtr;
        break;
    case XACT_EVENT_COMMIT:
        end_guard();
        if (two_phase_end != InvalidXLogRecPtr) {
            fence_newest_raise(two_phase_end);
            after_commit(two_phase_end, true);
        } else if (has_xid) {
            fence_newest_raise(XactLastCommitEnd);
            after_commit(wrote_wal ? XactLastCommitEnd : InvalidXLogRecPtr, true);
        }
        two_phase_end = InvalidXLogRecPtr;
        break;
    case XACT_EVENT_PREPARE:
        end_guard();
        /*
         * The end of the record is known to nobody by now, so ask for more than its start. A
         * record that was confirmed up to the middle when the wait was cancelled passes; should
         * it be lost then, COMMIT PREPARED will say so.
         */
        after_commit(ProcLastRecPtr + 1, false);
        break;
    case XACT_EVENT_ABORT:
        end_guard();
        two_phase_end = InvalidXLogRecPtr;
        break;
    default:
        break;
    }
}

LEASE_HOT static void
fence_executor_start(QueryDesc *query, int eflags)
{
    const PlannedStmt *stmt = query->plannedstmt;

    if (!fence_reads || query->operation != CMD_SELECT || stmt->hasModifyingCTE ||
        stmt->rowMarks != NIL) {
        fence_require_early();
    }
    if (prev_executor_start != NULL) {
        prev_executor_start(query, eflags);
    } else {
        standard_ExecutorStart(query, eflags);
    }
}

static bool
is_two_phase_end(const Node *node)
{
    return IsA(node, TransactionStmt) &&
           (((const TransactionStmt *)node)->kind == TRANS_STMT_COMMIT_PREPARED ||
            ((const TransactionStmt *)node)->kind == TRANS_STMT_ROLLBACK_PREPARED);
}

static bool
is_rollback(const Node *node)
{
    return IsA(node, TransactionStmt) &&
           ((const TransactionStmt *)node)->kind == TRANS_STMT_ROLLBACK;
}

/* Which commands are refused at once. The rest meets the check at commit, and the output's. */
static bool
needs_lease(Node *node)
{
    if (!fence_reads) {
        return !is_rollback(node);
    }
    return IsA(node, NotifyStmt) || GetCommandLogLevel(node) < LOGSTMT_ALL;
}

static inline void
require_for(Node *node, bool is_end)
{
    if (is_end) {
        /* Its record is written before the surrounding transaction's PRE_COMMIT. */
        fence_require();
        guard_wait();
    } else if (needs_lease(node)) {
        fence_require_early();
    }
}

#if PG_VERSION_NUM >= 140000
static void
fence_process_utility(PlannedStmt *stmt,
                      const char *text,
                      bool is_read_only_tree,
                      ProcessUtilityContext context,
                      ParamListInfo params,
                      QueryEnvironment *env,
                      DestReceiver *dest,
                      QueryCompletion *completion)
{
    Node *node = stmt->utilityStmt;
    const bool is_end = is_two_phase_end(node);

    require_for(node, is_end);
    (prev_process_utility != NULL ? prev_process_utility : standard_ProcessUtility)(
        stmt, text, is_read_only_tree, context, params, env, dest, completion);
    if (is_end) {
        /* The surrounding transaction has no xid: its end would look like a read's. */
        two_phase_end = XactLastRecEnd;
    }
}
#else
static void
fence_process_utility(PlannedStmt *stmt,
                      const char *text,
                      ProcessUtilityContext context,
                      ParamListInfo params,
                      QueryEnvironment *env,
                      DestReceiver *dest,
                      QueryCompletion *completion)
{
    Node *node = stmt->utilityStmt;
    const bool is_end = is_two_phase_end(node);

    require_for(node, is_end);
    (prev_process_utility != NULL ? prev_process_utility : standard_ProcessUtility)(
        stmt, text, context, params, env, dest, completion);
    if (is_end) {
        /* The surrounding transaction has no xid: its end would look like a read's. */
        two_phase_end = XactLastRecEnd;
    }
}
#endif

void
fence_init_commit(void)
{
    RegisterXactCallback(fence_xact, NULL);
    prev_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = fence_executor_start;
    prev_process_utility = ProcessUtility_hook;
    ProcessUtility_hook = fence_process_utility;
}
