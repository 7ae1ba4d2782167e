/*
 * A write of WAL must not fail, and another process often does it. So each process looks at what it
 * has logged on a timer of its own CPU time: no writer outruns that clock on a busy machine, and an
 * idle one pays nothing. A process cancels only itself, and so knows whether it is committing.
 */
#include "fence/ha_fence/health/room_wal.h"

#include "access/xact.h"
#include "commands/vacuum.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"

#include "base/reserve.h"
#include "fence/ha_fence/ha_fence.h"
#include "fence/ha_fence/health/room.h"
#include "fence/ha_fence/process/ticks.h"

#define TICK_SIGNAL (SIGRTMIN + 2)
#define TICK_NS 8000000
#define LOOK_BYTES (256 << 10)   /* of WAL between two looks */
#define WAL_STAYS_MS 20000       /* until slots have moved, and checkpoints have removed it */
#define SLOWEST_BYTES (16 << 20) /* that a vacuum may always log in that time */
#if PG_VERSION_NUM >= 160000
#define COST_DELAY vacuum_cost_delay
#define COST_LIMIT vacuum_cost_limit
#else
#define COST_DELAY VacuumCostDelay
#define COST_LIMIT VacuumCostLimit
#endif

static bool has_timer = false;

/* Of this transaction. */
static volatile uint64 logged_before = 0;
static volatile sig_atomic_t is_committing = false;
static struct room_verdict cancel; /* it fails if the statement was cancelled */
static bool was_spared = false;
static double paced_delay = -1; /* the cost delay that a vacuum was given; -1 = none */
static double own_delay;        /* the one that it had */

/* A vacuum is never stopped. Its WAL is given back, so the vacuum only has to be slow enough. */
static void
pace_vacuum(int64_t room, int64_t reserve)
{
    const double bytes_per_delay = (double)BLCKSZ * COST_LIMIT / Max(VacuumCostPageDirty, 1);
    const double bytes_per_ms =
        (double)Max(room - RESERVE_LAST(reserve), SLOWEST_BYTES) / WAL_STAYS_MS;

    if (room >= reserve && paced_delay < 0) {
        return;
    }
    if (COST_DELAY != paced_delay) {
        own_delay = VacuumCostActive ? COST_DELAY : 0;
    }
    paced_delay = room < reserve ? Max(own_delay, bytes_per_delay / bytes_per_ms) : own_delay;
    COST_DELAY = paced_delay;
    VacuumCostActive = paced_delay > 0;
}

static void
on_tick(int signum)
{
    const int64_t logged = (int64_t)(pgWalUsage.wal_bytes - logged_before);
    int64_t *taken = &fence_room_transaction.taken[ROOM_LOGS];
    const int saved_errno = errno;

    if (logged - *taken < LOOK_BYTES || fence_reserve_setting == 0 || is_committing ||
        proc_exit_inprogress || !IsTransactionState() || fence_room_work == ROOM_WORK_FREES) {
        return;
    }
    *taken = logged;
    const struct room_verdict verdict = fence_room_judge(ROOM_LOGS, -1, 0);

    if (fence_room_is_vacuum()) {
        pace_vacuum(verdict.room, fence_room_reserve());
    } else if (verdict.fails && !was_spared &&
               fence_room_transaction.taken[ROOM_GROWS] > logged / 2) {
        was_spared = true; /* its next new page fails with disk_full, which PL/pgSQL can catch */
    } else if (verdict.fails) {
        cancel = verdict;
        QueryCancelPending = true;
        InterruptPending = true;
        SetLatch(MyLatch);
    }
    errno = saved_errno;
}

FENCE_RARE static void
start_timer(void)
{
    has_timer = true;
    if (fence_is_active()) {
        (void)fence_look(); /* maps the standbys' room for autovacuum, which passes no hook */
    }
    if (IsUnderPostmaster) {
        fence_ticks_start(CLOCK_THREAD_CPUTIME_ID, TICK_SIGNAL, on_tick, TICK_NS);
    }
}

/* After the commit record, a cancel would end the wait for the standbys. */
void
fence_room_wal_commit(void)
{
    is_committing = true;
    pg_compiler_barrier();
    if (cancel.fails) {
        CHECK_FOR_INTERRUPTS();
    }
}

void
fence_room_wal_end(void)
{
    logged_before = pgWalUsage.wal_bytes;
    is_committing = false;
    was_spared = false;
    cancel.fails = false;
    if (paced_delay >= 0) {
        COST_DELAY = COST_DELAY == paced_delay ? own_delay : COST_DELAY;
        VacuumCostActive = VacuumCostActive && COST_DELAY > 0;
        paced_delay = -1;
    }
    if (!has_timer && fence_reserve_setting != 0) {
        start_timer();
    }
}

void
fence_room_wal_reword(ErrorData *report)
{
    if (cancel.fails && report->sqlerrcode == ERRCODE_QUERY_CANCELED) {
        fence_room_reword(report, &cancel);
        cancel.fails = false;
    }
}
