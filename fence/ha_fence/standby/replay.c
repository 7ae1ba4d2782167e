/*
 * replay.c - what replay waits for; and that nothing makes a promotion wait.
 *
 * PostgreSQL replays all WAL before it promotes, and gives a query that is in the way of a record
 * max_standby_streaming_delay: 30 s by default, and without end at -1. Meanwhile the cluster has no
 * primary. Reads shared memory without a lock, like all that the fence's worker does.
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "access/xlog.h"
#if PG_VERSION_NUM >= 150000
#include "access/xlogrecovery.h"
#endif
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/proc.h"
#if PG_VERSION_NUM >= 140000
#include "utils/wait_event.h"
#endif

#include "fence/ha_fence/ha_fence.h"

#define WAIT_CLASS_MASK 0xFF000000U
/* The first event of its class. */
#if PG_VERSION_NUM >= 190000
#define WAIT_FOR_PIN WAIT_EVENT_BUFFER_CLEANUP
#else
#if PG_VERSION_NUM >= 170000
#define WAIT_FOR_PIN PG_WAIT_BUFFERPIN
#else
#define WAIT_FOR_PIN PG_WAIT_BUFFER_PIN
#endif
#endif
#if PG_VERSION_NUM >= 170000
#define TRANSACTION_OF(proc) ((proc)->vxid.lxid)
#else
#define TRANSACTION_OF(proc) ((proc)->lxid)
#endif
#define PATIENCE_NS 200000000 /* a short query ends by itself */

static enum pulse_replay
replay_of(uint32 wait)
{
    const uint32 kind = wait & WAIT_CLASS_MASK;

    switch (wait) {
    case WAIT_EVENT_RECOVERY_WAL_STREAM:
    case WAIT_EVENT_RECOVERY_RETRIEVE_RETRY_INTERVAL:
        return PULSE_REPLAY_AT_END;
    case WAIT_EVENT_RECOVERY_PAUSE:
        return PULSE_REPLAY_PAUSED;
    case WAIT_EVENT_RECOVERY_APPLY_DELAY:
        return PULSE_REPLAY_DELAYED;
    case WAIT_EVENT_RECOVERY_CONFLICT_SNAPSHOT:
    case WAIT_EVENT_RECOVERY_CONFLICT_TABLESPACE:
        return PULSE_REPLAY_BLOCKED;
#if PG_VERSION_NUM >= 150000
    case WAIT_EVENT_RESTORE_COMMAND:
        return PULSE_REPLAY_RESTORING;
#endif
    default:
        return kind == PG_WAIT_LOCK || wait == WAIT_FOR_PIN ? PULSE_REPLAY_BLOCKED
                                                            : PULSE_REPLAY_BUSY;
    }
}

/* Before 15 that wait has no event. But the startup process has a child only during a command. */
static bool
is_restoring_untold(void)
{
#if PG_VERSION_NUM >= 150000
    return false;
#else
    /* It is the first auxiliary process. startupProcPid is set only after the first commands. */
    const int pid = ((const volatile PGPROC *)&ProcGlobal->allProcs[MaxBackends])->pid;
    char path[64];
    char first;
    bool has_child;
    int fd;

    if (pid <= 0 || recoveryRestoreCommand == NULL || recoveryRestoreCommand[0] == '\0' ||
        !RecoveryInProgress()) {
        return false;
    }
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", pid, pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    has_child = read(fd, &first, 1) == 1;
    (void)close(fd);
    return has_child;
#endif
}

/* Of the auxiliary processes, which have their places behind all backends, only the startup process
 * waits for any of these. */
enum pulse_replay
fence_replay_look(void)
{
    for (uint32 i = (uint32)MaxBackends; i < ProcGlobal->allProcCount; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
        const enum pulse_replay replay = replay_of(proc->wait_event_info);

        if (replay != PULSE_REPLAY_BUSY) {
            return replay;
        }
    }
    return is_restoring_untold() ? PULSE_REPLAY_RESTORING : PULSE_REPLAY_BUSY;
}

/* A lock's entry stays in shared memory when it is freed, so it can be read without its partition's
 * lock. It counts only if the startup process still waits for it afterwards. */
bool
fence_replay_waits_for_me(void)
{
    for (uint32 i = (uint32)MaxBackends; i < ProcGlobal->allProcCount; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
        const LOCK *lock = proc->waitLock;

        /* A standby grants no stronger mode. */
        for (LOCKMODE mode = AccessShareLock; lock != NULL && mode <= RowExclusiveLock; mode++) {
            const LOCKTAG tag = lock->tag;
#if PG_VERSION_NUM >= 170000
            const bool is_mine = LockHeldByMe(&tag, mode, false);
#else
            const bool is_mine = LockHeldByMe(&tag, mode);
#endif

            if (is_mine && proc->waitLock == lock) {
                return true;
            }
        }
    }
    return false;
}

/* Which of them is in the way shows only under locks. Sessions outside a transaction stay. */
static void
end_transactions(void)
{
    for (int i = 0; i < MaxConnections; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
        const pid_t pid = proc->pid;

        if (pid > 0 && TRANSACTION_OF(proc) != InvalidLocalTransactionId) {
            (void)kill(pid, SIGTERM);
        }
    }
}

/* The startup process removes the file when it notices it, which it does not while it waits for a
 * query. If it notices it while it waits for a stream, it takes that for a failure of the stream,
 * and sleeps for the rest of wal_retrieve_retry_interval. */
void
fence_replay_clear_way(void)
{
    static uint64_t since_ns = 0;
    const enum pulse_replay replay = RecoveryInProgress() ? fence_replay_look() : PULSE_REPLAY_BUSY;

    if (replay == PULSE_REPLAY_AT_END && PromoteIsTriggered()) {
        WakeupRecovery();
    }
    if (replay != PULSE_REPLAY_BLOCKED ||
        (!PromoteIsTriggered() && access(PROMOTE_SIGNAL_FILE, F_OK) != 0)) {
        return;
    }
    if (since_ns == 0) {
        since_ns = fence_now_ns();
    } else if (fence_now_ns() - since_ns >= PATIENCE_NS) {
        end_transactions();
    }
}
