/*
 * pulse.c - tells the agent how this server fares, without a session (see fence/pulse_layout.h).
 *
 * The worker of the fence calls it up to ten times a second, from the postmaster's start on, so
 * also during a crash recovery. The same worker ends a server without a lease: nothing here waits
 * for a disk or for a lock that others hold for longer than some instructions. What does wait, the
 * canary, is a process of its own and leaves its figures in shared memory.
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/transam.h"
#include "access/twophase.h"
#include "access/xact.h"
#include "access/xlog.h"
#if PG_VERSION_NUM >= 150000
#include "access/xlogrecovery.h"
#endif
#include "catalog/pg_database.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/syncrep.h"
#include "replication/walreceiver.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "storage/spin.h"
#include "utils/guc.h"
#include "utils/timestamp.h"

#include "fence/ha_fence/activity/pressure.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/obstacles.h"
#include "fence/ha_fence/health/tablespaces.h"
#include "fence/ha_fence/lease/standbys.h"
#include "fence/ha_fence/replication/slot_owner.h"
#include "fence/ha_fence/settings/settings.h"
#include "fence/ha_fence/standby/fresh.h"
#include "fence/ha_fence/status/sessions.h"
#include "fence/pulse_layout.h"

#ifndef HAWSER_VERSION /* built by fence/ha_fence/Makefile */
#define HAWSER_VERSION "unknown"
#endif
#define TEXT_OF(macro) TEXT(macro)
#define TEXT(word) #word

/* Nothing here refers to it: the agent looks for it in the file. */
static const char mark[] __attribute__((used)) =
    PULSE_WRITER_MARK TEXT_OF(PULSE_PAGE_VERSION) " (" HAWSER_VERSION ")";

#define DATABASE_LOCK_MS 30000
#define LOGINS_AT_ONCE 128
#define LOGINS_BEATS_MAX 8
#define OPENS_WITHIN_NS 20000000

char *fence_pulse_file = NULL;

static int page_fd = -1;
static int ask_fd = -1;
static struct pulse_layout page;

static void
look_at_fence(struct pulse *p)
{
    const enum lease_fault fault = p->is_in_recovery || fence_is_off ? LEASE_LIVE : fence_look();

    p->fence = fault == LEASE_LIVE          ? PULSE_FENCE_OPEN
               : fault == LEASE_BAD_VERSION ? PULSE_FENCE_MISFIT
                                            : PULSE_FENCE_CLOSED;
    snprintf(
        p->fence_text, PULSE_TEXT_MAX, "%s", fault == LEASE_LIVE ? "" : lease_fault_text(fault));
    p->fenced.n_refused = __atomic_load_n(&fence_shared->refused, __ATOMIC_RELAXED);
    p->fenced.n_cut = __atomic_load_n(&fence_shared->cut, __ATOMIC_RELAXED);
}

/* Whoever has set it: the server, a role, a database, a session or a function. */
static bool
is_replay_awaited(void)
{
#if PG_VERSION_NUM >= 160000
    return !dlist_is_empty(&WalSndCtl->SyncRepQueue[SYNC_REP_WAIT_APPLY]);
#else
    return !SHMQueueEmpty(&WalSndCtl->SyncRepQueue[SYNC_REP_WAIT_APPLY]);
#endif
}

static void
look_at_primary(struct pulse *p)
{
    TimeLineID timeline;

#if PG_VERSION_NUM >= 150000
    p->flushed_lsn = GetFlushRecPtr(&timeline);
#else
    p->flushed_lsn = GetFlushRecPtr();
    timeline = ThisTimeLineID; /* RecoveryInProgress() has set it */
#endif
    p->timeline = timeline;
    p->awaits_replay = is_replay_awaited();
    p->obstacle = fence_obstacle_look(p->began_ns);
    p->checkpoint_timeline = __atomic_load_n(&fence_shared->checkpoint_timeline, __ATOMIC_RELAXED);
    p->canary.n_done = __atomic_load_n(&fence_shared->canary.n_done, __ATOMIC_RELAXED);
    p->canary.began_ns = __atomic_load_n(&fence_shared->canary.began_ns, __ATOMIC_RELAXED);
    p->canary.done_ns = __atomic_load_n(&fence_shared->canary.done_ns, __ATOMIC_RELAXED);
    p->canary.took_ns = __atomic_load_n(&fence_shared->canary.took_ns, __ATOMIC_RELAXED);
}

static void
look_at_receiver(struct pulse *p)
{
    WalRcvState state;
    bool is_connected;

    SpinLockAcquire(&WalRcv->mutex);
    p->receiver_pid = (int32_t)WalRcv->pid;
    p->received_lsn = WalRcv->flushedUpto;
    state = WalRcv->walRcvState;
    is_connected = p->receiver_pid != 0 && WalRcv->ready_to_display;
    /* A timeline that is only asked for does not count. But a position beyond the replay needs its
     * own timeline: on the replay's, the position could lie behind the fork, and look diverged. */
    if (is_connected || p->received_lsn > p->replayed_lsn) {
        p->received_timeline = WalRcv->receivedTLI;
    }
    if (is_connected) { /* else the host is of the connection before */
        memcpy(p->sender_host, WalRcv->sender_host, sizeof p->sender_host - 1);
    }
    SpinLockRelease(&WalRcv->mutex);
    p->written_lsn = GetWalRcvWriteRecPtr();
    p->receiver = p->receiver_pid == 0                        ? PULSE_RECEIVER_NONE
                  : is_connected && state == WALRCV_STREAMING ? PULSE_RECEIVER_STREAMING
                  : is_connected && state == WALRCV_WAITING   ? PULSE_RECEIVER_WAITING
                                                              : PULSE_RECEIVER_CONNECTING;
}

static void
look_at_standby(struct pulse *p)
{
    TimeLineID timeline = 0;

    p->replayed_lsn = GetXLogReplayRecPtr(&timeline);
    p->timeline = timeline;
    p->replay = fence_replay_look();
    look_at_receiver(p);
}

/* As the server has them: this process has no user and no database that could have others. */
static void
look_at_settings(struct pulse *p)
{
    static const enum pulse_commit COMMITS[] = {
        [SYNCHRONOUS_COMMIT_OFF] = PULSE_COMMIT_OFF,
        [SYNCHRONOUS_COMMIT_LOCAL_FLUSH] = PULSE_COMMIT_LOCAL,
        [SYNCHRONOUS_COMMIT_REMOTE_WRITE] = PULSE_COMMIT_REMOTE_WRITE,
        [SYNCHRONOUS_COMMIT_REMOTE_FLUSH] = PULSE_COMMIT_ON,
        [SYNCHRONOUS_COMMIT_REMOTE_APPLY] = PULSE_COMMIT_REMOTE_APPLY,
    };

    p->synchronous_commit =
        (unsigned)synchronous_commit < lengthof(COMMITS) ? COMMITS[synchronous_commit] : 0;
    p->least[0] = (uint32_t)MaxConnections;
    p->least[1] = (uint32_t)max_worker_processes;
    p->least[2] = (uint32_t)max_wal_senders;
    p->least[3] = (uint32_t)max_prepared_xacts;
    p->least[4] = (uint32_t)max_locks_per_xact;
    p->segment_bytes = (uint32_t)wal_segment_size;
    p->archives_as_primary = XLogArchiveMode == ARCHIVE_MODE_ON;
    snprintf(p->sync_names,
             PULSE_NAMES_MAX,
             "%s",
             SyncRepStandbyNames == NULL ? "" : SyncRepStandbyNames);
    snprintf(p->lease_file, PULSE_PATH_MAX, "%s", fence_lease_file);
}

static uint64_t
unix_us(TimestampTz time)
{
    const int64 epoch_us = (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * USECS_PER_DAY;

    return time <= 0 ? 0 : (uint64_t)time + (uint64_t)epoch_us;
}

/* The server may be of another minor version than the one that this module was built with. */
static void
look_for_monitors(struct pulse_about *about)
{
    about->started_us = unix_us(PgStartTime);
    about->replayed_us = unix_us(GetLatestXTime());
    about->version =
        (uint32_t)strtoul(GetConfigOption("server_version_num", false, false), NULL, 10);
    about->has_restore_command =
        recoveryRestoreCommand != NULL && recoveryRestoreCommand[0] != '\0';
}

/* Its place in `senders` is `at`. A base backup streams over its member's slot, too, and is no
 * standby: it replays nothing. Where commits do not wait for a sender, the agent asks who it is. */
static void
look_at_sender(struct pulse *p, const ReplicationSlot *slot, uint32_t at)
{
    const pid_t pid = slot_owner_pid(slot);
    const bool has_names = SyncRepStandbyNames != NULL && SyncRepStandbyNames[0] != '\0';
    XLogRecPtr replayed = InvalidXLogRecPtr;

    if (at >= PULSE_SENDERS_MAX) {
        p->tells_senders = 0;
        return;
    }
    for (int i = 0; pid != 0 && i < max_wal_senders; i++) {
        WalSnd *sender = &WalSndCtl->walsnds[i];

        if (sender->pid != pid) {
            continue;
        }
        SpinLockAcquire(&sender->mutex);
        if (sender->pid == pid && sender->state == WALSNDSTATE_STREAMING &&
            sender->apply != InvalidXLogRecPtr) {
            if (sender->sync_standby_priority == 0 && has_names) {
                p->tells_senders = 0;
            }
            p->senders[at].flushed_lsn = sender->flush;
            replayed = sender->apply;
            memcpy(p->senders[at].slot, NameStr(slot->data.name), PULSE_SLOT_MAX - 1);
        }
        SpinLockRelease(&sender->mutex);
    }
    if (!p->is_in_recovery && !fence_standby_is_past_fork(
                                  (int)(slot - ReplicationSlotCtl->replication_slots), replayed)) {
        p->senders[at].flushed_lsn = 0;
    }
}

/* Such as the lock of ALTER DATABASE RENAME, which does not affect logins to other databases. */
static bool
is_lock_of_one_database(const volatile LOCK *lock)
{
    return lock->tag.locktag_type == LOCKTAG_OBJECT &&
           lock->tag.locktag_field2 == DatabaseRelationId &&
           lock->tag.locktag_field3 >= FirstNormalObjectId;
}

/* Clients have the first places. One that has no database yet is logging in. Of many places, a beat
 * looks at a part, and the next one at the same part if a login waits there. A wait for one
 * application's database counts only if it lasts longer than hactl needs to swap a database. */
static void
look_at_logins(struct pulse *p)
{
    static int first = 0;
    static TimestampTz waits_since = 0;
    bool has_waiting = false;
    const int n = Max(LOGINS_AT_ONCE, MaxConnections / LOGINS_BEATS_MAX + 1);
    const int end = Min(first + n, MaxConnections);

    for (int i = first; i < end; i++) {
        const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
        const volatile LOCK *lock = proc->waitLock;

        if (lock == NULL || (proc->databaseId != InvalidOid && !fence_session_enters_postgres(i))) {
            continue;
        }
        has_waiting = true;
        waits_since = waits_since != 0 ? waits_since : GetCurrentTimestamp();
        if (fence_session_enters_postgres(i) || !is_lock_of_one_database(lock) ||
            TimestampDifferenceExceeds(waits_since, GetCurrentTimestamp(), DATABASE_LOCK_MS)) {
            p->n_locked_logins++;
        }
    }
    if (!has_waiting) {
        waits_since = 0;
        first = end < MaxConnections ? end : 0;
    }
}

/* What a standby's copy of it depends on. One that is in use moves all the time, and its copy may
 * hold some WAL more. */
static uint64_t
sum_of_slot(const ReplicationSlot *slot)
{
    const bool is_active = slot_owner_pid(slot) != 0;
    const struct {
        NameData name;
        uint64 database, is_active, lsn;
    } of = {slot->data.name,
            slot->data.database,
            is_active,
            SlotIsLogical(slot) ? 0 : slot->data.restart_lsn / (is_active ? wal_segment_size : 1)};

    return pulse_settings_sum((const char *)&of, sizeof of);
}

/* Without their lock: a slot that is being made may be miscounted in one beat. */
static void
look_at_slots(struct pulse *p)
{
    p->has_only_member_slots = 1;
    p->tells_senders = 1;
    for (int i = 0; i < max_replication_slots; i++) {
        const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

        if (!slot->in_use || slot->data.persistency == RS_TEMPORARY) {
            continue;
        }
        if (strncmp(NameStr(slot->data.name), MEMBER_SLOT_PREFIX, strlen(MEMBER_SLOT_PREFIX)) ==
                0 &&
            slot->data.restart_lsn != InvalidXLogRecPtr) {
            look_at_sender(p, slot, p->n_member_slots++);
        } else {
            p->has_only_member_slots = 0;
            p->slots_sum += sum_of_slot(slot);
        }
    }
    p->slots_sum = (p->slots_sum ^ p->slots_sum >> 32) | 1;
}

/* The postmaster opens right after the end of recovery, or when a standby has become consistent:
 * it is told by a signal. */
static bool
is_open(const struct pulse *p)
{
    static uint64_t since_ns = 0;

    if (p->is_in_recovery && !HotStandbyActive()) {
        since_ns = 0;
    } else if (since_ns == 0) {
        since_ns = p->began_ns;
    }
    return since_ns != 0 && p->began_ns - since_ns >= OPENS_WITHIN_NS;
}

/* The last one counts. */
static enum pulse_ask
take_asks(void)
{
    enum pulse_ask last = PULSE_ASK_NOW;
    unsigned char asked[64];
    ssize_t n = sizeof asked;

    while (ask_fd >= 0 && n == (ssize_t)sizeof asked &&
           (n = read(ask_fd, asked, sizeof asked)) > 0) {
        last = asked[n - 1] == PULSE_ASK_AT_REST ? PULSE_ASK_AT_REST : PULSE_ASK_NOW;
    }
    return last;
}

bool
fence_pulse_beat(void)
{
    struct pulse *p = &page.facts;
    const uint64_t beats = p->beats + 1;
    const enum pulse_ask ask = take_asks();

    if (page_fd < 0) {
        return false;
    }
    memset(p, 0, sizeof *p);
    p->beats = beats;
    p->began_ns = fence_now_ns();
    fence_process_reload(); /* what a session of before that moment has must show here, too */
    p->postmaster_pid = (int32_t)PostmasterPid;
    p->worker_pid = (int32_t)MyProcPid;
    p->sysid = GetSystemIdentifier();
    /* Asked once, and first: the end of recovery may come between two questions. */
    p->is_in_recovery = RecoveryInProgress();
    p->is_open = is_open(p);
    if (p->is_in_recovery) {
        look_at_standby(p);
    } else {
        look_at_primary(p);
    }
    look_at_fence(p);
    look_at_settings(p);
    look_at_slots(p);
    look_at_logins(p);
    look_for_monitors(&p->about);
    p->changes = fence_shared->changes;
    p->reads = fence_fresh_look();
    p->room = fence_shared->room;
    p->sessions = fence_shared->sessions;
    p->pressure = fence_pressure_look(p->began_ns);
    fence_tablespace_tell(&p->directory);
    fence_settings_tell(page_fd, p);
    page.sum = pulse_sum(&page, sizeof page);
    /* In memory, and in one piece: a reader that comes in between finds a wrong sum. */
    (void)!pwrite(page_fd, &page, sizeof page, 0);
    return ask == PULSE_ASK_AT_REST;
}

/* With an end to write to of its own the pipe never looks closed. */
static void
open_ask(void)
{
    char path[PULSE_PATH_MAX + 8];
    struct stat st;

    snprintf(path, sizeof path, "%s" PULSE_ASK_SUFFIX, fence_pulse_file);
    ask_fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    if (ask_fd >= 0 && (fstat(ask_fd, &st) != 0 || !S_ISFIFO(st.st_mode))) {
        (void)close(ask_fd);
        ask_fd = -1;
    }
}

int
fence_pulse_ask_fd(void)
{
    return ask_fd;
}

void
fence_pulse_open(void)
{
    struct stat st;

    if (fence_pulse_file[0] == '\0') {
        return;
    }
    open_ask();
    page_fd = open(fence_pulse_file, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    if (page_fd < 0 || fstat(page_fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        ereport(LOG,
                (errmsg("ha_fence: cannot write to \"%s\": %m. The agent gets no status reports "
                        "from PostgreSQL. Restart Hawser's agent",
                        fence_pulse_file)));
        if (page_fd >= 0) {
            (void)close(page_fd);
            page_fd = -1;
        }
    }
    page.magic = PULSE_PAGE_MAGIC;
    page.version = PULSE_PAGE_VERSION;
    page.size = sizeof page;
    snprintf(page.writer, sizeof page.writer, "%s", HAWSER_VERSION);
}
