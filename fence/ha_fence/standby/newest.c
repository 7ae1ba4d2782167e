/*
 * newest.c - the primary's side of fresh reads: docs/internals/protocol.md, section 9.
 *
 * The answer is the end of a record. The insert and flush positions may lie inside one, and replay
 * would not get there before more is written. It is given in the asking session's own process, so
 * no question can hold up the fence's worker or the lease.
 */
#include "fence/ha_fence/standby/newest.h"

#include "postgres.h"

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "replication/message.h"
#include "utils/guc.h"

#include "fence/ha_fence/access/replicator.h"
#include "fence/ha_fence/ha_fence.h"

static char *unused_setting = NULL;

void
fence_newest_raise(uint64_t end_lsn)
{
    uint64_t seen = __atomic_load_n(&fence_shared->newest_lsn, __ATOMIC_RELAXED);

    while (
        seen < end_lsn &&
        !__atomic_compare_exchange_n(
            &fence_shared->newest_lsn, &seen, end_lsn, false, __ATOMIC_SEQ_CST, __ATOMIC_RELAXED)) {
    }
}

uint64_t
fence_newest_insert(void)
{
    static char prefix[] = "hawser"; /* with its end, as the record wants it */
    xl_logical_message message = {
        .dbId = InvalidOid, .transactional = false, .prefix_size = sizeof prefix};

    XLogBeginInsert();
    XLogRegisterData((char *)&message, SizeOfLogicalMessage);
    XLogRegisterData(prefix, sizeof prefix);
    XLogSetRecordFlags(XLOG_MARK_UNIMPORTANT);
    return XLogInsert(RM_LOGICALMSG_ID, XLOG_LOGICAL_MESSAGE);
}

uint32_t
fence_newest_timeline(void)
{
#if PG_VERSION_NUM >= 150000
    return GetWALInsertionTimeLine();
#else
    return ThisTimeLineID; /* RecoveryInProgress() has set it */
#endif
}

/* pg_settings calls it too, so it raises no error. */
static const char *
answer(void)
{
    static char text[64];
    enum lease_fault fault;
    XLogRecPtr end;

    if (!fence_is_replicator()) {
        return "only the replication role may ask";
    }
    if (!fence_is_active()) {
        return "that server is not running as a primary under Hawser's control";
    }
    fault = fence_await();
    if (fault != LEASE_LIVE) {
        return lease_fault_text(fault);
    }
    /* Memory does not know the commits from before this start. A new record lies behind them. */
    if (__atomic_load_n(&fence_shared->knows_newest, __ATOMIC_SEQ_CST) == 0) {
        fence_newest_raise(fence_newest_insert());
        __atomic_store_n(&fence_shared->knows_newest, 1, __ATOMIC_SEQ_CST);
    }
    end = __atomic_load_n(&fence_shared->newest_lsn, __ATOMIC_SEQ_CST);
    XLogFlush(end); /* with synchronous_commit=off nobody else would send it soon */
    snprintf(text,
             sizeof text,
             UINT64_FORMAT " %u " UINT64_FORMAT,
             GetSystemIdentifier(),
             fence_newest_timeline(),
             end);
    return text;
}

void
fence_init_newest(void)
{
    DefineCustomStringVariable(
        FENCE_NEWEST_SETTING,
        "The WAL position of the newest commit, which standbys need for fresh reads.",
        NULL,
        &unused_setting,
        "",
        PGC_INTERNAL,
        GUC_NOT_IN_SAMPLE | GUC_DISALLOW_IN_FILE | GUC_NO_SHOW_ALL,
        NULL,
        NULL,
        answer);
}
