#include "agent/core/replication/successor.h"

#include "agent/core/replication/rejoin.h"

/* A database member that is heard, well, and may reign. */
static bool
is_eligible(const struct core *core, const struct peer_view *p)
{
    const struct member *m = state_member(&core->state, p->status.id);

    return p->address[0] != 0 && peer_is_fresh(core, p) && m != NULL &&
           m->kind == MEMBER_DATABASE && !p->status.is_nofailover && !p->status.is_leaving &&
           p->status.health <= HEALTH_WELL;
}

bool
core_may_get_successor(const struct core *core)
{
    for (size_t i = 0; i < core->n_peers; i++) {
        if (is_eligible(core, &core->peers[i])) {
            return true;
        }
    }
    return false;
}

static bool
has_successor(const struct core *core, bool may_still_work)
{
    for (size_t i = 0; i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];
        const struct pg_facts *pg = &p->status.pg;

        if (is_eligible(core, p) && pg->run == PG_RUN_UP && pg->is_in_recovery &&
            (may_still_work || !p->status.is_working) && pg->timeline == core->state.timeline &&
            rejoin_is_of_ledger(&core->state, pg->timeline, pg->lineage)) {
            return true;
        }
    }
    return false;
}

/* A reign is given back only where somebody can take it: else nobody would serve. */
bool
core_has_successor(const struct core *core)
{
    return has_successor(core, true);
}

bool
core_has_idle_successor(const struct core *core)
{
    return has_successor(core, false);
}

/* By default HA_FAILOVER decides what a crash of PostgreSQL leads to: a restart in place under
 * `declared`, a failover under `auto`. */
bool
core_fails_over_on_crash(const struct core *core)
{
    if (core->config.on_crash == ON_CRASH_DEFAULT) {
        return core->state.declaration.failover == FAILOVER_AUTO;
    }
    return core->config.on_crash == ON_CRASH_FAILOVER;
}
