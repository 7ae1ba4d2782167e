/*
 * canary.c - writes WAL and flushes it once a second, as a commit does, without a session.
 *
 * A process of its own, for a disk that hangs holds it up, and the fence's worker must not wait. It
 * leaves its figures in shared memory; the pulse page carries them to the agent. The record is a
 * logical message of no database, which no decoder and no standby takes notice of. It is marked as
 * unimportant: archive_timeout closes no segment for it, and an idle server makes no checkpoint.
 *
 * Without a lease it writes nothing: what a former primary has beyond its end must be rewound.
 *
 * Until a standby is promoted, the same process is its asker (asker.h): a third worker would take
 * one more of max_worker_processes.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"

#include "fence/ha_fence/activity/query_texts.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/room.h"
#include "fence/ha_fence/replication/failover_slots.h"
#include "fence/ha_fence/standby/asker.h"
#include "fence/ha_fence/standby/newest.h"
#include "fence/ha_fence/status/sessions.h"

#define EVERY_MS 1000

PGDLLEXPORT void ha_fence_canary(Datum arg);

static void
write_and_flush(void)
{
    const uint64_t began_ns = fence_now_ns();
    struct pulse_canary *c = &fence_shared->canary;

    __atomic_store_n(&c->began_ns, began_ns, __ATOMIC_RELEASE);
    XLogFlush(fence_newest_insert());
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
    fence_asker_run();
    for (;;) {
        if (fence_is_off || fence_look() == LEASE_LIVE) {
            write_and_flush();
            fence_failover_slots_care();
        }
        look_at_checkpoint(fence_newest_timeline());
        fence_room_survey();
        fence_sessions_count();
        fence_query_texts_limit();
        fence_process_wait(EVERY_MS, -1);
    }
}
