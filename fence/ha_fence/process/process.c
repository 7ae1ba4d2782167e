/*
 * process.c - what the module's own processes have in common.
 */
#include "postgres.h"

#include <signal.h>
#include <time.h>

#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#if PG_VERSION_NUM >= 140000
#include "utils/wait_event.h"
#endif

#include "fence/ha_fence/ha_fence.h"
#include "fence/stderr_nowait.h"

uint64_t fence_process_reloads = 0;

uint64_t
fence_now_ns(void)
{
    struct timespec ts = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &ts);
    return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

/* PostgreSQL's own answer to SIGTERM ends a worker without a database wherever it stands, also
 * where it holds a lock. */
void
fence_process_begin(void)
{
    stderr_nowait();
    pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
    pqsignal(SIGHUP, SignalHandlerForConfigReload);
    /* PostgreSQL starts a worker with SIGHUP ignored, which drops a reload since the fork. */
    ConfigReloadPending = true;
    BackgroundWorkerUnblockSignals();
}

void
fence_process_reload(void)
{
    if (ConfigReloadPending) {
        ConfigReloadPending = false;
        ProcessConfigFile(PGC_SIGHUP);
        fence_process_reloads++;
    }
}

/* WaitLatchOrSocket() would make and close an epoll descriptor for each wait. */
static WaitEventSet *
make_events(int wake_fd)
{
#if PG_VERSION_NUM >= 170000
    WaitEventSet *events = CreateWaitEventSet(NULL, 3);
#else
    WaitEventSet *events = CreateWaitEventSet(TopMemoryContext, 3);
#endif

    (void)AddWaitEventToSet(events, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
    (void)AddWaitEventToSet(events, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
    if (wake_fd >= 0) {
        (void)AddWaitEventToSet(events, WL_SOCKET_READABLE, wake_fd, NULL, NULL);
    }
    return events;
}

void
fence_process_wait(long ms, int wake_fd)
{
    static WaitEventSet *events = NULL;
    WaitEvent event;

    if (events == NULL) {
        events = make_events(wake_fd);
    }
    (void)WaitEventSetWait(events, ms, &event, 1, PG_WAIT_EXTENSION);
    ResetLatch(MyLatch);
    if (ShutdownRequestPending) {
        proc_exit(1); /* after 0 the postmaster would not start it again */
    }
    CHECK_FOR_INTERRUPTS();
    fence_process_reload();
}
