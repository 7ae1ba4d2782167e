/* Members get the tags `delay` and `upstream` for a while, whatever their role is, and unjudged:
 * circles and upstreams without a database occur too. Each member hears of its own tags only. */
#include <string.h>

#include "tests/sim/faults.h"

void
tags_plan(struct sim *sim, int64_t from, int64_t to)
{
    for (unsigned n = 1 + sim_below(sim, 3); n > 0 && sim->n_plan < SIM_PLAN_MAX; n--) {
        struct sim_fault *f = &sim->plan[sim->n_plan];

        f->kind = FAULT_TAGS;
        f->at = sim_between(sim, from, to);
        f->node = (uint8_t)sim_below(sim, sim->n);
        f->other = (uint8_t)((f->node + 1 + sim_below(sim, sim->n - 1U)) % sim->n);
        f->number = sim_below(sim, 1000000);
        f->length = sim_between(sim, 5000 * SIM_MS, 25000 * SIM_MS);
        sim_events_push(
            &sim->events,
            (struct sim_event){.at = f->at, .kind = SIM_FAULT, .type = (uint8_t)sim->n_plan++});
    }
}

/* An agent that is frozen takes no step: it finds the tags when it goes on. */
static void
give(struct sim_node *n)
{
    if (n->agent_frozen_until > n->sim->now || n->node_frozen_until > n->sim->now) {
        n->core.config.delay_ms = n->config.delay_ms;
        memcpy(n->core.config.upstream, n->config.upstream, HA_ADDRESS_MAX);
    } else {
        agent_give_tags(n);
    }
}

void
tags_begin(struct sim *sim, const struct sim_fault *f)
{
    struct sim_node *n = &sim->nodes[f->node];

    if (f->number % 3 != 0) {
        memcpy(n->config.upstream, sim->nodes[f->other].address, HA_ADDRESS_MAX);
    }
    if (f->number % 3 != 1) {
        n->config.delay_ms = f->number % 2 == 0 ? 3000 : 3600000;
    }
    give(n);
}

void
tags_end(struct sim *sim, const struct sim_fault *f)
{
    struct sim_node *n = &sim->nodes[f->node];

    n->config.delay_ms = 0;
    memset(n->config.upstream, 0, sizeof n->config.upstream);
    give(n);
}
