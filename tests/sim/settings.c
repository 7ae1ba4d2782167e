/* A person changes the hot-standby settings, up and down, in each of the three ways, and restarts
 * servers in any order or not at all. In the end that person restarts them as the documents say. */
#include <stdio.h>

#include "tests/sim/faults.h"

#define DEFAULT_VALUE 100

enum way { BY_ALTER_SYSTEM, BY_DEPLOY, BY_DOCUMENT, BY_DOCUMENT_FOR_ONE, WAY_COUNT };

static void
plan_change(struct sim *sim, int64_t at)
{
    const unsigned first = sim_below(sim, sim->n);

    faults_add(sim, FAULT_SETTING, first, at, SIM_MS);
    if (sim_below(sim, 3) == 0) { /* while the change is on its way */
        const uint8_t kind = sim_below(sim, 2) == 0 ? FAULT_LEADER_DIES : FAULT_SETTING;
        const unsigned node = sim_below(sim, sim->n);

        faults_add(sim, kind, node, at + sim_between(sim, 1, 12 * SIM_MS), SIM_MS);
    }
    for (unsigned i = 0; i < sim->n; i++) {
        if (sim_below(sim, 2) == 0) {
            faults_add(sim, FAULT_APPLY, i, at + sim_between(sim, 1, 5000 * SIM_MS), SIM_MS);
        }
    }
}

void
settings_plan(struct sim *sim, int64_t from, int64_t to)
{
    sim->has_settings = true;
    for (size_t i = 0; i < SIM_LEAST_COUNT; i++) {
        sim->deployed.at[i] = DEFAULT_VALUE;
    }
    for (unsigned n = 1 + sim_below(sim, 5); n > 0; n--) {
        plan_change(sim, sim_between(sim, from, to - 5000 * SIM_MS));
    }
}

static void
change(struct sim *sim, const struct sim_fault *f)
{
    static const uint32_t VALUES[] = {50, 100, 200, 400};
    struct sim_node *n = &sim->nodes[f->node];
    const unsigned way = f->number % WAY_COUNT;
    const uint32_t value = VALUES[f->number / WAY_COUNT % HA_COUNT_OF(VALUES)];
    const size_t i = f->number / 16 % SIM_LEAST_COUNT;

    if (way == BY_ALTER_SYSTEM) {
        sim_trace(sim, n, "ALTER SYSTEM SET %s = %u", SIM_LEAST_NAMES[i], value);
        n->altered.at[i] = value;
    } else if (way == BY_DEPLOY && !sim->is_redeploying) {
        sim_trace(sim, NULL, "a deploy with %s = %u", SIM_LEAST_NAMES[i], value);
        sim->deployed.at[i] = value;
        faults_restart_all(sim, f);
    } else {
        document_change(n, way == BY_DOCUMENT ? NULL : &sim->nodes[f->other], i, value);
    }
}

void
settings_begin(struct sim *sim, const struct sim_fault *f)
{
    if (f->kind == FAULT_SETTING) {
        change(sim, f);
    } else if (f->kind == FAULT_APPLY) {
        faults_request(&sim->nodes[f->node], REQUEST_RESTART, NULL);
    }
    for (unsigned i = 0; f->kind == FAULT_LEADER_DIES && i < sim->n; i++) {
        if (sim->nodes[i].is_on && sim->nodes[i].core.raft.is_ready) {
            agent_die(&sim->nodes[i], f->number % 2 == 0);
        }
    }
}

/* False, and it is told to restart, unless it runs with exactly these values. */
static bool
runs_with(struct sim_node *n, struct sim_least values, char why[160])
{
    if (settings_equal(values, &n->pg.settings.running)) {
        return true;
    }
    (void)snprintf(why, 160, "node%u does not run with its settings", n->self + 1U);
    if (n->core.restart.machine.state == RESTART_NONE) {
        sim_trace(n->sim, n, "THE OPERATOR TYPES hactl restart");
        faults_request(n, REQUEST_RESTART, NULL);
    }
    return false;
}

bool
settings_put_in_force(struct sim *sim, char why[160])
{
    struct sim_node *primary = &sim->nodes[sim->live_node];
    const struct sim_least least = settings_configured(primary);

    if (!runs_with(primary, least, why)) {
        return false;
    }
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (n != primary && sim->is_member[n->self] && n->config.kind == MEMBER_DATABASE &&
            !runs_with(n, settings_greater(settings_configured(n), &least), why)) {
            return false;
        }
    }
    return true;
}
