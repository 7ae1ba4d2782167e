/* What puts commits at risk: standbys that fall behind before the primary ends, a whole cluster
 * that stops in order, slow starts, damaged WAL and vetoes. Drawn after all other faults. */
#include "base/level.h"
#include "tests/sim/faults.h"

#define RECOVERY_US (8000LL * SIM_MS)
#define BULK_WRITES 80 /* more than twice the HA_MAX_LAG of any world */

/* When the other faults are over, so that they excuse nothing: the standbys fall far behind, the
 * primary ends, and often all members lose their power or the leader its memory just then. */
static void
plan_finale(struct sim *sim, int64_t at)
{
    const int64_t length = sim_between(sim, 1000 * SIM_MS, 12000 * SIM_MS);
    const int64_t end = at + length;
    const unsigned then = sim_below(sim, 4);

    if (sim->seed % 10 == 4) { /* the policy that gives up most */
        sim->declaration.failover = FAILOVER_AUTO;
        sim->declaration.sync = SYNC_OFF;
        sim->has_hidden_pauses = false;
    }
    sim->declaration.max_lag = sim_below(sim, 2) == 0 ? SIM_MAX_LAG : 0;
    faults_add(sim, FAULT_LAG, sim_below(sim, sim->n), at, length);
    for (unsigned i = 0; i < sim->n; i++) {
        const unsigned trouble = sim_below(sim, 6);

        if (trouble < 3) {
            faults_add(sim,
                       trouble == 0 ? FAULT_VETO : FAULT_SLOW_START,
                       i,
                       end - SIM_MS,
                       sim_between(sim, 2000 * SIM_MS, 6000 * SIM_MS));
        }
    }
    if (then < 2) {
        faults_add(sim, FAULT_POWER_ALL, 0, end + sim_between(sim, 0, 60 * SIM_MS), 0);
    } else if (then == 2) {
        faults_add(sim, FAULT_LEADER_DIES, 0, end + sim_between(sim, 0, 4000 * SIM_MS), 0);
    }
}

void
commits_plan(struct sim *sim, int64_t from, int64_t to)
{
    for (unsigned n = 1 + sim_below(sim, 3); n > 0; n--) {
        faults_add(sim,
                   (uint8_t)sim_between(sim, FAULT_LAG, FAULT_KIND_COUNT),
                   sim_below(sim, sim->n),
                   sim_between(sim, from, to),
                   sim_between(sim, 500 * SIM_MS, 10000 * SIM_MS));
    }
    if (sim->seed % 10 == 4 || sim->seed % 10 == 8) {
        plan_finale(sim, to + RECOVERY_US);
    }
}

static bool
is_finale(const struct sim *sim, const struct sim_fault *f)
{
    return f->at > sim->faults_end;
}

/* One of them may keep up. */
static void
cut_streams(struct sim *sim, const struct sim_fault *f, bool is_cut)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->is_stream_cut = is_cut && (n->self != f->other || f->number % 2 == 0);
    }
}

void
commits_begin(struct sim *sim, const struct sim_fault *f)
{
    struct sim_node *n = &sim->nodes[f->node];

    if (f->kind == FAULT_LAG) {
        cut_streams(sim, f, true);
        if (is_finale(sim, f) && sim->live_node >= 0) {
            postgres_write(&sim->nodes[sim->live_node], BULK_WRITES);
        }
    } else if (f->kind == FAULT_VETO) {
        n->is_vetoing = true;
    } else if (f->kind == FAULT_SLOW_START) {
        n->start_us = f->length;
    } else {
        n->pg.is_damaged = n->pg.is_streaming && n->core.state.level >= LEVEL_POSITION;
    }
}

static void
end_primary(struct sim *sim, struct sim_node *primary, unsigned how)
{
    if (how == 0) {
        postgres_stop_dirty(primary, -11, true);
    } else if (how == 1) {
        faults_stop_softly(primary);
    } else if (how == 2) {
        agent_die(primary, true);
    }
    for (struct sim_node *n = sim->nodes; how > 2 && n < sim->nodes + sim->n; n++) {
        if (how == 3) {
            faults_stop_softly(n);
        } else {
            agent_die(n, true);
        }
    }
}

void
commits_end(struct sim *sim, const struct sim_fault *f)
{
    struct sim_node *n = &sim->nodes[f->node];

    if (f->kind == FAULT_LAG) {
        cut_streams(sim, f, false);
    } else if (f->kind == FAULT_VETO) {
        if (n->is_aside) {
            n->config.is_nofailover = n->core.config.is_nofailover = false;
        }
        n->is_vetoing = n->is_aside = false;
        return;
    }
    if (f->kind == FAULT_SLOW_START || sim->live_node < 0 ||
        sim->nodes[sim->live_node].node_frozen_until > sim->now) {
        return;
    }
    struct sim_node *primary = &sim->nodes[sim->live_node];

    if (is_finale(sim, f) && f->number / 10 % 3 == 0) {
        lasting_lose(primary);
    } else if (is_finale(sim, f) && f->number / 10 % 3 == 1) {
        postgres_stop_dirty(primary, -11, true);
    } else {
        end_primary(sim, primary, f->number / 2 % 5);
    }
}
