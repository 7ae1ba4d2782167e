/*
 * The rule above all rules (INV-1): a PostgreSQL that could acknowledge a write
 * runs only under a lease in hand. It runs first and last in every step.
 *
 * A fenced server acknowledges nothing without a lease, so it may outlive a short lapse: crash
 * recovery would only bring the next one (decision 14).
 */
#include "agent/core/lease/rules_fence.h"

#include "agent/core/view/server.h"
#include "base/require.h"

/* Anything but "in recovery" counts as able to write, also a server that is only starting. */
static bool
may_take_writes(const struct core *core)
{
    const struct pg_facts *pg = &core->pg;

    switch ((enum pg_run)pg->run) {
    case PG_RUN_UP:
        return !pg->is_in_recovery;
    case PG_RUN_STARTING:
    case PG_RUN_STOPPING:
        return pg->data == PG_DATA_PRIMARY;
    case PG_RUN_STOPPED:
        return core->server.op == PG_OP_START_PRIMARY;
    case PG_RUN_UNKNOWN:
    case PG_RUN_COUNT:
    default:
        return false;
    }
}

void
rules_fence(struct core *core, struct effect_list *fx)
{
    const bool is_promoting = core->server.op == PG_OP_PROMOTE;

    if (!core->server.is_killing && state_is_following(&core->state) && may_take_writes(core)) {
        effect_pg_kill(
            core, fx, "it is running as a primary, but this cluster is a standby of another site");
        return;
    }
    if (core->server.is_killing || core_has_lease(core) || core_is_in_lapse(core)) {
        return;
    }
    if (may_take_writes(core) || is_promoting) {
        effect_pg_kill(
            core,
            fx,
            core_is_holder(core)
                ? "its permission to accept writes (the lease) expired"
                : "it is running as a primary, but is not the cluster's current primary");
        ENSURE(core->server.is_killing,
               "S1: a member that could acknowledge without a lease is killed");
    }
}
