/*
 * standbys.c - have the standbys that the lease page names confirmed a commit?
 *
 * PostgreSQL releases a commit by synchronous_standby_names, which a superuser can set to other
 * servers, or to fewer. The next election relies on the ones in the lease page, so those are
 * counted here once more. A standby is known by its replication slot.
 *
 * A WAL receiver that has skipped the beginning of a timeline confirms that part too (decision 55).
 * So a standby counts only when its replay has passed the fork.
 */
#include "fence/ha_fence/lease/standbys.h"

#include "postgres.h"

#include "access/timeline.h"
#include "access/xlog.h"
#if PG_VERSION_NUM >= 150000
#include "access/xlogrecovery.h"
#endif
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/spin.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/replication/slot_owner.h"

#define REPLAY_WAIT_US 1000
#define REPLAY_WAITS_MAX 10000

void
fence_standbys_find_fork(void)
{
    if (RecoveryInProgress() ||
        __atomic_load_n(&fence_shared->past_fork_lsn, __ATOMIC_SEQ_CST) != 0) {
        return;
    }
#if PG_VERSION_NUM >= 150000
    const TimeLineHistoryEntry *own = linitial(readTimeLineHistory(GetWALInsertionTimeLine()));
#else
    const TimeLineHistoryEntry *own = linitial(readTimeLineHistory(ThisTimeLineID));
#endif

    __atomic_store_n(&fence_shared->past_fork_lsn, own->begin + 1, __ATOMIC_SEQ_CST);
}

/* Until the file is read, all senders predate a promotion, whose replay ends at the fork. */
bool
fence_standby_is_past_fork(int slot, uint64_t replayed)
{
    const uint64_t digest =
        lease_slot_digest(NameStr(ReplicationSlotCtl->replication_slots[slot].data.name));
    uint64_t *known = &fence_shared->past_fork[slot % lengthof(fence_shared->past_fork)];
    const uint64_t least = __atomic_load_n(&fence_shared->past_fork_lsn, __ATOMIC_SEQ_CST);
    const bool was_past = __atomic_load_n(known, __ATOMIC_SEQ_CST) == digest;

    if (replayed == InvalidXLogRecPtr) {
        return was_past;
    }
    const bool is_past = least != 0 ? replayed >= least : replayed > GetXLogReplayRecPtr(NULL);

    if (is_past != was_past) {
        __atomic_store_n(known, is_past ? digest : 0, __ATOMIC_SEQ_CST);
    }
    return is_past;
}

static bool
is_named(const struct lease_layout *page, const char *slot)
{
    const uint64_t digest = lease_slot_digest(slot);

    for (int i = 0; i < LEASE_STANDBYS_MAX; i++) {
        if (__atomic_load_n(&page->standbys[i], __ATOMIC_SEQ_CST) == digest) {
            return true;
        }
    }
    return false;
}

/*
 * The WAL sender has the newest position, and the slot keeps it when the standby disconnects right
 * after its confirmation. A base backup uses its member's slot too, but cannot be promoted; it is
 * known by reporting no replay.
 */
static bool
has_confirmed(ReplicationSlot *slot, XLogRecPtr end, XLogRecPtr *replayed)
{
    const pid_t pid = slot_owner_pid(slot);
    XLogRecPtr flushed = InvalidXLogRecPtr;
    XLogRecPtr kept;

    for (int i = 0; pid != 0 && i < max_wal_senders; i++) {
        WalSnd *sender = &WalSndCtl->walsnds[i];

        if (sender->pid != pid) {
            continue;
        }
        SpinLockAcquire(&sender->mutex);
        if (sender->pid == pid) {
            flushed = sender->flush;
            *replayed = sender->apply;
        }
        SpinLockRelease(&sender->mutex);
    }
    if (flushed != InvalidXLogRecPtr) {
        return flushed >= end && *replayed != InvalidXLogRecPtr;
    }
    SpinLockAcquire(&slot->mutex);
    kept = slot->data.restart_lsn;
    SpinLockRelease(&slot->mutex);
    return kept >= end;
}

enum verdict { CONFIRMED, BEFORE_FORK, UNCONFIRMED };

static enum verdict
count_standbys(const struct lease_layout *page, uint64_t end)
{
    const uint64_t needed = __atomic_load_n(&page->n_must_confirm, __ATOMIC_SEQ_CST);
    uint64_t n_confirmed = 0;
    uint64_t n_past_fork = 0;

    for (int i = 0; n_past_fork < needed && i < max_replication_slots; i++) {
        ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
        XLogRecPtr replayed = InvalidXLogRecPtr;

        if (slot->in_use && is_named(page, NameStr(slot->data.name)) &&
            has_confirmed(slot, end, &replayed)) {
            n_confirmed++;
            n_past_fork += fence_standby_is_past_fork(i, replayed);
        }
    }
    return n_past_fork >= needed ? CONFIRMED : n_confirmed >= needed ? BEFORE_FORK : UNCONFIRMED;
}

/* A sound standby confirms the first commits of a timeline a moment before it replays them. */
bool
fence_standbys_have(const struct lease_layout *page, uint64_t end)
{
    enum verdict verdict = count_standbys(page, end);

    for (int n = 0; verdict == BEFORE_FORK && n < REPLAY_WAITS_MAX && !ProcDiePending; n++) {
        pg_usleep(REPLAY_WAIT_US);
        verdict = count_standbys(page, end);
    }
    return verdict == CONFIRMED;
}
