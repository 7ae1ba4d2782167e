/*
 * standbys.c - have the standbys that the lease page names confirmed a commit?
 *
 * PostgreSQL releases a commit by synchronous_standby_names, which a superuser can set to other
 * servers, or to fewer. The next election relies on the ones in the lease page, so those are
 * counted here once more. A standby is known by its replication slot.
 */
#include "fence/ha_fence/standbys.h"

#include "postgres.h"

#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/spin.h"

#include "fence/ha_fence/slot_owner.h"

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
has_confirmed(ReplicationSlot *slot, XLogRecPtr end)
{
    const pid_t pid = slot_owner_pid(slot);
    XLogRecPtr flushed = InvalidXLogRecPtr;
    XLogRecPtr replayed = InvalidXLogRecPtr;
    XLogRecPtr kept;

    for (int i = 0; pid != 0 && i < max_wal_senders; i++) {
        WalSnd *sender = &WalSndCtl->walsnds[i];

        if (sender->pid != pid) {
            continue;
        }
        SpinLockAcquire(&sender->mutex);
        if (sender->pid == pid) {
            flushed = sender->flush;
            replayed = sender->apply;
        }
        SpinLockRelease(&sender->mutex);
    }
    if (flushed != InvalidXLogRecPtr) {
        return flushed >= end && replayed != InvalidXLogRecPtr;
    }
    SpinLockAcquire(&slot->mutex);
    kept = slot->data.restart_lsn;
    SpinLockRelease(&slot->mutex);
    return kept >= end;
}

bool
fence_standbys_have(const struct lease_layout *page, uint64_t end)
{
    uint64_t missing = __atomic_load_n(&page->n_must_confirm, __ATOMIC_SEQ_CST);

    for (int i = 0; missing > 0 && i < max_replication_slots; i++) {
        ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

        if (slot->in_use && is_named(page, NameStr(slot->data.name)) && has_confirmed(slot, end)) {
            missing--;
        }
    }
    return missing == 0;
}
