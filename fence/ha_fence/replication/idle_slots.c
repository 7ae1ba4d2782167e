/*
 * idle_slots.c - a physical slot that nobody streams through stops holding back vacuum.
 *
 * PostgreSQL leaves a standby's last feedback in its slot for ever, and a demoted primary even
 * passes that on to its successor. SQL can only drop such a slot, and with it the WAL that the
 * standby needs to return. So the fence's worker does what a WAL sender does when its standby turns
 * the feedback off.
 */
#include "postgres.h"

#include "access/xlog.h"
#if PG_VERSION_NUM >= 150000
#include "access/xlogrecovery.h"
#endif
#include "replication/slot.h"
#include "storage/lwlock.h"
#include "storage/spin.h"
#include "utils/memutils.h"

#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/replication/slot_owner.h"

#define SITE_SLOT "other_site" /* the agent's PG_SITE_SLOT */
#define NS_PER_S 1000000000U
#define ROWS_S 10 /* the queries of a standby survive a reconnection */
/* The logical slots of a standby are lost with the rows of the catalogs, so these wait longer. */
#define CATALOGS_S 3600
#define LEFT_OVER_CATALOGS_S 60

struct slot_use {
    uint64_t idle_since_ns; /* 0 = it is active, or holds nothing back */
    bool was_active;        /* since the server started */
};

/* The worker also ends a server without a lease, so it waits for no lock. Its next turn tries
 * again. */
static void
release(ReplicationSlot *slot, bool with_catalogs)
{
    if (!LWLockConditionalAcquire(ReplicationSlotControlLock, LW_SHARED)) {
        return;
    }
    if (slot->in_use && LWLockConditionalAcquire(ProcArrayLock, LW_EXCLUSIVE)) {
        SpinLockAcquire(&slot->mutex);
        if (slot_owner_pid(slot) == 0 && SlotIsPhysical(slot)) {
            slot->data.xmin = slot->effective_xmin = InvalidTransactionId;
            if (with_catalogs) {
                slot->data.catalog_xmin = slot->effective_catalog_xmin = InvalidTransactionId;
            }
            slot->dirty = slot->just_dirtied = true;
        }
        SpinLockRelease(&slot->mutex);
        ReplicationSlotsComputeRequiredXmin(true);
        LWLockRelease(ProcArrayLock);
    }
    LWLockRelease(ReplicationSlotControlLock);
}

/* A user's slot is touched only where it is left over from this server's time as the primary: its
 * consumer has moved on to the copy on the new one. */
static void
look_at_idle(ReplicationSlot *slot, const struct slot_use *use)
{
    const uint64_t idle_s = (fence_now_ns() - use->idle_since_ns) / NS_PER_S;
    const bool is_left_over = !use->was_active && RecoveryInProgress();

    if (!is_left_over && strcmp(NameStr(slot->data.name), SITE_SLOT) != 0 &&
        strncmp(NameStr(slot->data.name), MEMBER_SLOT_PREFIX, strlen(MEMBER_SLOT_PREFIX)) != 0) {
        return;
    }
    if (idle_s >= (is_left_over ? LEFT_OVER_CATALOGS_S : CATALOGS_S)) {
        release(slot, true);
    } else if (TransactionIdIsValid(slot->data.xmin) && (is_left_over || idle_s >= ROWS_S)) {
        release(slot, false);
    }
}

void
fence_idle_slots_release(void)
{
    static struct slot_use *uses = NULL;

    /* The startup process reads the slots without a lock, and a primary's crash recovery leaves
     * nothing over. */
    if (RecoveryInProgress() && !HotStandbyActive()) {
        return;
    }
    if (uses == NULL) {
        uses = MemoryContextAllocZero(TopMemoryContext, (Size)max_replication_slots * sizeof *uses);
    }
    for (int i = 0; i < max_replication_slots; i++) {
        ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

        if (!slot->in_use || !SlotIsPhysical(slot) ||
            (!TransactionIdIsValid(slot->data.xmin) &&
             !TransactionIdIsValid(slot->data.catalog_xmin))) {
            uses[i] = (struct slot_use){0};
        } else if (slot_owner_pid(slot) != 0) {
            uses[i] = (struct slot_use){.was_active = true};
        } else {
            if (uses[i].idle_since_ns == 0) {
                uses[i].idle_since_ns = fence_now_ns();
            }
            look_at_idle(slot, &uses[i]);
        }
    }
}
