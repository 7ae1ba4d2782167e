/*
 * canary.c - writes WAL and flushes it once a second, as a commit does, without a session.
 *
 * A process of its own, for a disk that hangs holds it up, and the fence's worker must not wait. It
 * leaves its figures in shared memory; the pulse page carries them to the agent. The record is a
 * logical message of no database, which no decoder and no standby takes notice of. It is marked as
 * unimportant: archive_timeout closes no segment for it, and an idle server makes no checkpoint.
 *
 * Without a lease it writes nothing: what a former primary has beyond its end must be rewound.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xloginsert.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/message.h"

#include "fence/ha_fence/ha_fence.h"

#define EVERY_MS 1000

PGDLLEXPORT void ha_fence_canary(Datum arg);

static void
write_and_flush(void)
{
    static char prefix[] = "hawser"; /* with its end, as the record wants it */
    xl_logical_message message = {
        .dbId = InvalidOid, .transactional = false, .prefix_size = sizeof prefix};
    const uint64_t began_ns = fence_now_ns();
    struct pulse_canary *c = &fence_shared->canary;

    __atomic_store_n(&c->began_ns, began_ns, __ATOMIC_RELEASE);
    XLogBeginInsert();
    XLogRegisterData((char *)&message, SizeOfLogicalMessage);
    XLogRegisterData(prefix, sizeof prefix);
    XLogSetRecordFlags(XLOG_MARK_UNIMPORTANT);
    XLogFlush(XLogInsert(RM_LOGICALMSG_ID, XLOG_LOGICAL_MESSAGE));
    __atomic_store_n(&c->done_ns, fence_now_ns(), __ATOMIC_RELAXED);
    __atomic_store_n(&c->took_ns, c->done_ns - began_ns, __ATOMIC_RELAXED);
    __atomic_store_n(&c->n_done, c->n_done + 1, __ATOMIC_RELAXED);
    __atomic_store_n(&c->began_ns, 0, __ATOMIC_RELEASE);
}

/* A rewind needs a checkpoint of the timeline that the server writes: read until there is one. */
static void
look_at_checkpoint(TimeLineID written)
{
    bool is_whole = false;
    ControlFileData *control;

    if (fence_shared->checkpoint_timeline == written) {
        return;
    }
    control = get_controlfile(DataDir, &is_whole);
    if (is_whole) {
        __atomic_store_n(&fence_shared->checkpoint_timeline,
                         (uint64_t)control->checkPointCopy.ThisTimeLineID,
                         __ATOMIC_RELAXED);
    }
    pfree(control);
}

void
ha_fence_canary(Datum arg)
{
    (void)arg;
    fence_process_begin();
    for (;;) {
        if (!RecoveryInProgress()) {
            if (fence_is_off || fence_look() == LEASE_LIVE) {
                write_and_flush();
            }
#if PG_VERSION_NUM >= 150000
            look_at_checkpoint(GetWALInsertionTimeLine());
#else
            look_at_checkpoint(ThisTimeLineID);
#endif
        }
        fence_process_wait(EVERY_MS, -1);
    }
}
