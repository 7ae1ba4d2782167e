#include "fence/ha_fence/replication/slot_copies.h"

#include "postgres.h"

#if PG_VERSION_NUM >= 170000

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "nodes/bitmapset.h"
#include "replication/message.h"
#include "replication/slotsync.h"
#include "replication/walreceiver.h"
#include "storage/fd.h"
#include "storage/spin.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "fence/ha_fence/replication/slot_owner.h"
#include "fence/ha_fence/replication/slot_record.h"

#define COMPLAIN_EVERY_MS 60000

struct copying {
    struct slot_entry entry;
    const char *snapshot;
    XLogRecPtr record_lsn;
    bool is_urgent;
};

static void (*core_redo)(XLogReaderState *record);

static XLogSegNo
segment_of(XLogRecPtr lsn)
{
    return lsn / wal_segment_size;
}

/* A rebuilt standby has no WAL from before its base backup. */
static bool
has_files_since(const struct copying *c)
{
    const XLogSegNo first = segment_of(c->entry.data.restart_lsn);
    const XLogSegNo last = segment_of(c->record_lsn);
    DIR *dir = AllocateDir(XLOGDIR);
    const struct dirent *file;
    Bitmapset *found = NULL;

    while ((file = ReadDir(dir, XLOGDIR)) != NULL) {
        TimeLineID timeline;
        XLogSegNo segment = 0;

        if (IsXLogFileName(file->d_name)) {
            XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
        }
        if (segment >= first && segment < last) {
            found = bms_add_member(found, (int)(segment - first));
        }
    }
    (void)FreeDir(dir);
    return (XLogSegNo)bms_num_members(found) == last - first &&
           fence_slot_count_mappings(c->entry.data.restart_lsn) >= c->entry.n_mappings;
}

static void
write_snapshot(const struct copying *c)
{
    static const char TEMPORARY[] = "pg_logical/hawser_snapshot.tmp";
    char path[MAXPGPATH];

    snprintf(path, sizeof path, SLOT_SNAPSHOT_PATH, LSN_FORMAT_ARGS(c->entry.data.restart_lsn));
    if (c->entry.snapshot_size == 0 || access(path, F_OK) == 0) {
        return;
    }
    FILE *file = AllocateFile(TEMPORARY, PG_BINARY_W);

    if (file == NULL || fwrite(c->snapshot, c->entry.snapshot_size, 1, file) != 1 ||
        FreeFile(file) != 0) {
        ereport(ERROR, (errcode_for_file_access(), errmsg("cannot write \"%s\": %m", TEMPORARY)));
    }
    (void)durable_rename(TEMPORARY, path, ERROR);
}

/* The worker owns its temporary slot until it exits, and then drops it. */
static void
overwrite(ReplicationSlot *slot, const ReplicationSlotPersistentData *data)
{
    const TimestampTz now = GetCurrentTimestamp();

    SpinLockAcquire(&slot->mutex);
    if (slot->data.persistency != RS_PERSISTENT) {
        slot_owner_clear(slot);
        slot->inactive_since = now;
    }
    slot->data = *data;
    slot->data.synced = true;
    slot->data.xmin = slot->effective_xmin = InvalidTransactionId;
    slot->effective_catalog_xmin = data->catalog_xmin;
    slot->candidate_catalog_xmin = InvalidTransactionId;
    slot->candidate_xmin_lsn = InvalidXLogRecPtr;
    slot->candidate_restart_lsn = slot->candidate_restart_valid = InvalidXLogRecPtr;
    SpinLockRelease(&slot->mutex);
    MyReplicationSlot = slot;
    ReplicationSlotMarkDirty();
    ReplicationSlotSave();
    MyReplicationSlot = NULL;
    ReplicationSlotsComputeRequiredXmin(false);
    ReplicationSlotsComputeRequiredLSN();
}

/* PostgreSQL refuses to drop a synced slot by its name. */
static void
drop(ReplicationSlot *slot)
{
    NameData name;

    SpinLockAcquire(&slot->mutex);
    const bool is_free = slot->in_use && slot->data.synced && slot_owner_pid(slot) == 0;

    if (is_free) {
        slot->data.synced = false;
    }
    name = slot->data.name;
    SpinLockRelease(&slot->mutex);
    if (is_free) {
        ReplicationSlotDrop(NameStr(name), true);
    }
}

/* These are the worker's own conditions. The agent turns the worker off while there is no primary,
 * and a successor replays the last records during that time. */
static bool
wants_new_copies(void)
{
    return hot_standby_feedback && (sync_replication_slots || PrimaryConnInfo[0] == '\0');
}

static bool
is_usable(const ReplicationSlot *slot)
{
    return slot != NULL && slot->data.synced && slot->data.persistency == RS_PERSISTENT &&
           slot->data.invalidated == RS_INVAL_NONE;
}

/* The worker fails if a copy passes the position that it has just fetched. So a periodic record
 * leaves a copy alone that has moved since the previous record. Before PostgreSQL 18, the worker
 * does not copy `two_phase_at`. */
static bool
needs_update(const ReplicationSlot *slot, const struct copying *c)
{
    static XLogRecPtr *last_seen = NULL;
    const ReplicationSlotPersistentData *wanted = &c->entry.data;

    if (last_seen == NULL) {
        last_seen =
            MemoryContextAllocZero(TopMemoryContext, max_replication_slots * sizeof *last_seen);
    }
    XLogRecPtr *seen = &last_seen[ReplicationSlotIndex((ReplicationSlot *)slot)];
    const bool has_moved = *seen != slot->data.confirmed_flush;

    *seen = slot->data.confirmed_flush;
    return slot->data.two_phase_at != wanted->two_phase_at ||
           slot->data.two_phase != wanted->two_phase ||
           ((c->is_urgent || !has_moved) &&
            (slot->data.confirmed_flush != wanted->confirmed_flush ||
             slot->data.restart_lsn != wanted->restart_lsn ||
             slot->data.catalog_xmin != wanted->catalog_xmin));
}

static void
create(const char *name)
{
#if PG_VERSION_NUM >= 190000
    ReplicationSlotCreate(name, true, RS_TEMPORARY, false, false, false, true);
#else
    ReplicationSlotCreate(name, true, RS_TEMPORARY, false, false, true);
#endif
    MyReplicationSlot = NULL;
}

/* A former primary's own failover slot becomes a copy. A client's slot on this standby stays. */
static bool
is_replaceable(const ReplicationSlot *slot)
{
    return slot->data.synced || (slot->data.failover && slot_owner_pid(slot) == 0);
}

static void
copy_slot(const struct copying *c)
{
    const ReplicationSlotPersistentData *wanted = &c->entry.data;
    ReplicationSlot *slot = SearchNamedReplicationSlot(NameStr(wanted->name), true);

    /* A restartpoint that was running when the copy was made did not keep its WAL. */
    if (is_usable(slot) && segment_of(slot->data.restart_lsn) <= XLogGetLastRemovedSegno()) {
        drop(slot);
        return;
    }
    if (is_usable(slot) ? !needs_update(slot, c) : !wants_new_copies()) {
        return;
    }
    if ((!is_usable(slot) || wanted->restart_lsn < slot->data.restart_lsn) && !has_files_since(c)) {
        return;
    }
    write_snapshot(c);
    if (slot == NULL) {
        create(NameStr(wanted->name));
    }
    LWLockAcquire(ReplicationSlotAllocationLock, LW_EXCLUSIVE); /* the worker may drop it */
    slot = SearchNamedReplicationSlot(NameStr(wanted->name), true);
    if (slot != NULL && is_replaceable(slot)) {
        overwrite(slot, wanted);
    }
    LWLockRelease(ReplicationSlotAllocationLock);
}

/* Any error would otherwise end the startup process, and with it the server. */
static void
recover_from_error(MemoryContext context)
{
    static TimestampTz complained_at = 0;

    MemoryContextSwitchTo(context);
    const ErrorData *error = CopyErrorData();

    FlushErrorState();
    LWLockReleaseAll();
    AtEOXact_Files(false);
    MyReplicationSlot = NULL;
    if (TimestampDifferenceExceeds(complained_at, GetCurrentTimestamp(), COMPLAIN_EVERY_MS)) {
        complained_at = GetCurrentTimestamp();
        ereport(LOG,
                (errmsg("cannot copy a logical replication slot from the primary, so a failover "
                        "to this standby could lose the slot: %s",
                        error->message)));
    }
}

/* With `c` it copies a slot, and without it drops `unlisted`. */
static void
try_change(const struct copying *c, ReplicationSlot *unlisted)
{
    MemoryContext context = CurrentMemoryContext;

    PG_TRY();
    {
        if (c != NULL) {
            copy_slot(c);
        } else {
            drop(unlisted);
        }
    }
    PG_CATCH();
    {
        recover_from_error(context);
    }
    PG_END_TRY();
}

/* False at the end of the message. */
static bool
read_entry(const char **at, const char *end, struct copying *c)
{
    if ((size_t)(end - *at) < sizeof c->entry) {
        return false;
    }
    memcpy(&c->entry, *at, sizeof c->entry);
    c->snapshot = *at + sizeof c->entry;
    if ((size_t)(end - c->snapshot) < c->entry.snapshot_size) {
        return false;
    }
    *at = c->snapshot + c->entry.snapshot_size;
    return true;
}

static bool
is_listed(const ReplicationSlot *slot, const char *at, const char *end)
{
    struct copying c;

    while (read_entry(&at, end, &c)) {
        if (strcmp(NameStr(c.entry.data.name), NameStr(slot->data.name)) == 0) {
            return true;
        }
    }
    return false;
}

/* Dropping comes first, because it frees a place among max_replication_slots. */
static void
apply(const char *message, size_t size, XLogRecPtr record_lsn)
{
    struct copying c = {.record_lsn = record_lsn, .is_urgent = message[0] == SLOT_RECORD_URGENT};
    const char *at = message + 1;

    for (int i = 0; i < max_replication_slots; i++) {
        ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

        if (slot->in_use && is_usable(slot) && !is_listed(slot, at, message + size)) {
            try_change(NULL, slot);
        }
    }
    while (read_entry(&at, message + size, &c)) {
        try_change(&c, NULL);
    }
}

/* Before a standby is consistent, its files and slots may be newer than the record. */
static void
redo_message(XLogReaderState *record)
{
    const xl_logical_message *m = (const xl_logical_message *)XLogRecGetData(record);

    core_redo(record);
    if (OidIsValid(m->dbId) || strcmp(m->message, SLOT_RECORD_PREFIX) != 0 || !StandbyMode ||
        !reachedConsistency) {
        return;
    }
    MemoryContext own =
        AllocSetContextCreate(CurrentMemoryContext, "slot copies", ALLOCSET_SMALL_SIZES);
    MemoryContext outer = MemoryContextSwitchTo(own);

    apply(m->message + m->prefix_size, m->message_size, record->ReadRecPtr);
    MemoryContextSwitchTo(outer);
    MemoryContextDelete(own);
}

#endif

void
fence_init_slot_copies(void)
{
#if PG_VERSION_NUM >= 170000
    core_redo = RmgrTable[RM_LOGICALMSG_ID].rm_redo;
    RmgrTable[RM_LOGICALMSG_ID].rm_redo = redo_message;
#endif
}
