#include "fence/ha_fence/replication/slot_record.h"

#if PG_VERSION_NUM >= 170000

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "lib/stringinfo.h"
#include "replication/message.h"
#include "storage/fd.h"
#include "storage/spin.h"

#include "fence/ha_fence/ha_fence.h"

#define MAPPINGS_DIR "pg_logical/mappings"

uint32
fence_slot_count_mappings(XLogRecPtr since)
{
    DIR *dir = AllocateDir(MAPPINGS_DIR);
    const struct dirent *file;
    uint32 n = 0;

    while ((file = ReadDir(dir, MAPPINGS_DIR)) != NULL) {
        uint32 high;
        uint32 low;

        if (sscanf(file->d_name, "map-%*x-%*x-%X_%X", &high, &low) == 2) {
            n += ((uint64)high << 32 | low) >= since;
        }
    }
    (void)FreeDir(dir);
    return n;
}

static ReplicationSlotPersistentData
read_slot(ReplicationSlot *slot)
{
    SpinLockAcquire(&slot->mutex);
    const ReplicationSlotPersistentData data = slot->data;

    SpinLockRelease(&slot->mutex);
    return data;
}

static void
add_snapshot(StringInfo message, XLogRecPtr restart_lsn)
{
    char path[MAXPGPATH];
    char block[BLCKSZ];
    size_t n;

    snprintf(path, sizeof path, SLOT_SNAPSHOT_PATH, LSN_FORMAT_ARGS(restart_lsn));
    FILE *file = AllocateFile(path, PG_BINARY_R);

    if (file == NULL && errno == ENOENT) {
        return;
    }
    while (file != NULL && (n = fread(block, 1, sizeof block, file)) > 0) {
        appendBinaryStringInfo(message, block, (int)n);
    }
    if (file == NULL || ferror(file)) {
        ereport(ERROR, (errcode_for_file_access(), errmsg("cannot read \"%s\": %m", path)));
    }
    (void)FreeFile(file);
}

/* A checkpoint may remove the files of a position that the slot has left meanwhile. */
static void
add_entry(StringInfo message, ReplicationSlot *slot)
{
    const int at = message->len;
    struct slot_entry entry = {0};

    do {
        message->len = at;
        entry.data = read_slot(slot);
        entry.n_mappings = fence_slot_count_mappings(entry.data.restart_lsn);
        appendStringInfoSpaces(message, sizeof entry);
        add_snapshot(message, entry.data.restart_lsn);
    } while (read_slot(slot).restart_lsn != entry.data.restart_lsn);
    entry.snapshot_size = (uint32)(message->len - at - sizeof entry);
    memcpy(message->data + at, &entry, sizeof entry);
}

/* An unimportant record causes neither a checkpoint nor a switch to the next WAL file. */
static XLogRecPtr
insert(const StringInfoData *message)
{
    static char prefix[] = SLOT_RECORD_PREFIX;
    xl_logical_message header = {
        .dbId = InvalidOid, .prefix_size = sizeof prefix, .message_size = message->len};

    XLogBeginInsert();
    XLogRegisterData((char *)&header, SizeOfLogicalMessage);
    XLogRegisterData(prefix, sizeof prefix);
    XLogRegisterData(message->data, message->len);
    XLogSetRecordFlags(XLOG_MARK_UNIMPORTANT);
    return XLogInsert(RM_LOGICALMSG_ID, XLOG_LOGICAL_MESSAGE);
}

/* The lock admits one writer and no new slot, so a later record never has an older list. */
XLogRecPtr
fence_slot_record_write(enum slot_record_reason reason)
{
    static bool had_slots = false;
    XLogRecPtr end = InvalidXLogRecPtr;
    StringInfoData message;

    if (!fence_is_off && fence_look() != LEASE_LIVE) {
        return InvalidXLogRecPtr;
    }
    initStringInfo(&message);
    appendStringInfoChar(&message, (char)reason);
    LWLockAcquire(ReplicationSlotAllocationLock, LW_EXCLUSIVE);
    for (int i = 0; i < max_replication_slots; i++) {
        ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
        const ReplicationSlotPersistentData data = read_slot(slot);

        if (slot->in_use && data.failover && data.persistency == RS_PERSISTENT &&
            data.invalidated == RS_INVAL_NONE) {
            add_entry(&message, slot);
        }
    }
    if (message.len > 1 || had_slots) {
        end = insert(&message);
    }
    LWLockRelease(ReplicationSlotAllocationLock);
    had_slots = message.len > 1;
    pfree(message.data);
    XLogFlush(end);
    return end;
}

#endif
