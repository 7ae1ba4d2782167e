/* The death certificate. A secret stands for its own seal here: nobody tries to guess one. */
#include <string.h>

#include "base/level.h"
#include "tests/lib/sim/sim.h"

#define REPLAY_US (8000 * SIM_MS) /* by then the next run has its lease */

/* Where two versions run, the older one knows no certificates. */
static bool
knows_certificates(const struct sim_node *n)
{
    return n->level == LEVEL_HIGHEST;
}

void
death_on_boot(struct sim_node *n)
{
    const uint64_t run = knows_certificates(n) ? n->life * SIM_NODES_MAX + n->self : 0;

    n->is_killed = false;
    memcpy(n->config.seal.bytes, &run, sizeof run);
}

static void
show(const struct sim_node *from, const struct sim_node *to, int64_t after)
{
    struct sim *sim = from->sim;
    struct sim_event e = {
        .at = sim->now + after, .kind = SIM_DEATH, .node = to->self, .life = to->life};

    memcpy(&e.key, from->config.seal.bytes, sizeof e.key);
    sim_events_push(&sim->events, e);
}

/* Whoever is on the path may hold it back, and shows it again later. */
void
death_send(struct sim_node *n)
{
    struct sim *sim = n->sim;

    if (!n->is_killed || !sim->has_guardian || !knows_certificates(n)) {
        return;
    }
    n->is_killed = false;
    sim_trace(sim, n, "the guardian sends the death certificate");
    for (const struct sim_node *to = sim->nodes; to < sim->nodes + sim->n; to++) {
        if (sim_reaches_agent(sim, n->self, to->self) && sim_below(sim, 4) != 0) {
            show(n, to, sim_between(sim, 200, sim->delay_max));
        }
        show(n, to, sim_between(sim, 0, REPLAY_US));
        show(n, to, sim_between(sim, 0, REPLAY_US));
    }
}

/* A promotion would hide an overlap, so the oracle looks at the promise itself. */
void
death_on_event(struct sim_node *n, const struct sim_event *e)
{
    const struct promise before = n->core.promise;
    struct event event = {.type = EVENT_DEATH};
    struct sim *sim = n->sim;

    if (!knows_certificates(n)) {
        return;
    }
    memcpy(event.death.bytes, &e->key, sizeof e->key);
    agent_give(n, &event);
    if (!mono_before(n->core.promise.until, before.until) || n->core.promise.released_at.ms != 0) {
        return;
    }
    for (const struct sim_node *h = sim->nodes; h < sim->nodes + sim->n; h++) {
        if (memcmp(&h->config.seal, &before.seal, sizeof before.seal) == 0 &&
            (h->is_on || h->pg.run != PG_RUN_STOPPED)) {
            sim_violation(
                sim, n, "INV-5: a certificate ends the promise to node%u, alive", h->self + 1U);
        }
    }
}
