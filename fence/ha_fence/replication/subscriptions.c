#include "fence/ha_fence/replication/subscriptions.h"

#include "postgres.h"

#include "access/xact.h"
#include "replication/syncrep.h"
#include "replication/worker_internal.h"
#include "utils/guc.h"

#include "fence/ha_fence/ha_fence.h"

/* A busy worker reads changed settings late, so the lease page is asked too. */
static bool
commits_wait(void)
{
    const struct lease_layout *page = fence_is_off ? NULL : fence_page();

    return (SyncRepStandbyNames != NULL && SyncRepStandbyNames[0] != '\0') ||
           (page != NULL && __atomic_load_n(&page->is_synchronous, __ATOMIC_SEQ_CST) != 0);
}

/* The raised value outlasts the transaction, because a worker's COMMIT PREPARED passes no hook
 * before its record. */
static void
on_xact(XactEvent event, void *arg)
{
    static bool is_raised = false;

    (void)arg;
    if (MySubscription == NULL ||
        (event != XACT_EVENT_PRE_COMMIT && event != XACT_EVENT_PRE_PREPARE)) {
        return;
    }
    const bool must_wait = commits_wait();

    if (must_wait ? synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_FLUSH : is_raised) {
        SetConfigOption("synchronous_commit",
                        must_wait ? "on" : MySubscription->synccommit,
                        PGC_BACKEND,
                        PGC_S_OVERRIDE);
        is_raised = must_wait;
    }
}

void
fence_init_subscriptions(void)
{
    RegisterXactCallback(on_xact, NULL);
}
