/* Members that change by a command, while the agents run on with the environments that they have.
 * Whoever asks repeats it until the cluster has taken it. */
#include "store/state/voters.h"
#include "tests/sim/faults.h"

void
listing_plan(struct sim *sim)
{
    const int64_t from = sim->plan[0].at;

    sim->has_commands = true;
    for (unsigned n = 2 + sim_below(sim, 5); n > 0; n--) {
        faults_add(sim, FAULT_MEMBERS, 0, sim_between(sim, from, sim->faults_end), 0);
    }
}

static bool
differs(const struct sim_node *n)
{
    return n->is_on && core_self(&n->core) != NULL &&
           members_digest(&n->core.state.declaration) != members_digest(&n->sim->declaration);
}

bool
listing_is_pending(const struct sim *sim)
{
    for (unsigned i = 0; sim->has_commands && i < sim->n; i++) {
        if (sim->is_member[i] && differs(&sim->nodes[i])) {
            return true;
        }
    }
    return false;
}

void
listing_repeat(struct sim *sim)
{
    struct event e = {.type = EVENT_REQUEST, .request = {.token = 1, .type = REQUEST_LIST}};

    if (!sim->has_commands) {
        return;
    }
    struct sim_node *at = &sim->nodes[sim_below(sim, sim->n)];

    if (!differs(at) || (sim->is_calm && at->core.raft.leader == 0) ||
        at->agent_frozen_until > sim->now || at->node_frozen_until > sim->now) {
        return;
    }
    /* A deployment says a list once. If the cluster has gone on since, a person must say it. */
    const struct state *s = &at->core.state;
    const bool is_job = sim->seed % 4 < 2 && s->job_listed != members_digest(&sim->declaration);

    sim_trace(sim, at, "is told the members by %s", is_job ? "the job" : "a person");
    e.request.list = sim->declaration;
    e.request.number = is_job ? 0 : s->generation;
    agent_give(at, &e);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->config.is_joining = true; /* as hactl and deploy/hawser set it for the next start */
    }
}
