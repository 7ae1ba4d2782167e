/* What puts commits at risk: standbys that fall behind before the primary ends, a whole cluster
 * that stops in order, slow starts, and damaged WAL. Drawn after all other faults. */
#include "base/level.h"
#include "tests/sim/faults.h"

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
    if (f->kind == FAULT_LAG) {
        cut_streams(sim, f, false);
    }
    if (f->kind != FAULT_SLOW_START && sim->live_node >= 0 &&
        sim->nodes[sim->live_node].node_frozen_until <= sim->now) {
        end_primary(sim, &sim->nodes[sim->live_node], f->number / 2 % 5);
    }
}
