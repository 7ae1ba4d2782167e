/* An operator who cannot sit still while writes wait. Nothing that is typed here gives up a commit,
 * so nothing here may make Hawser do so. */
#include <string.h>

#include "tests/sim/faults.h"

static void
give_config(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        agent_give_tags(n);
    }
}

void
meddler_set(struct sim *sim, unsigned pin, unsigned value)
{
    struct pins pins = sim->nodes[0].config.pins;
    const char *name = "HA_SYNC_COUNT";

    pins.mask |= PIN_BIT(pin);
    if (pin == PIN_LEASE) {
        name = "HA_LEASE_MS";
        pins.lease_ms = value;
    } else if (pin == PIN_MAX_LAG) {
        name = "HA_MAX_LAG";
        pins.max_lag = value;
    } else if (pin == PIN_FAILOVER) {
        name = "HA_FAILOVER";
        pins.failover = (uint8_t)value;
    } else if (pin == PIN_SYNC) {
        name = "HA_SYNC";
        pins.sync = (uint8_t)value;
    } else {
        pins.sync_count = (uint8_t)value;
    }
    sim_trace(sim, NULL, "THE OPERATOR TYPES hactl settings set %s=%u", name, value);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->config.pins = pins;
        n->config.has_pins = true;
    }
    give_config(sim);
}

static void
set_policy(struct sim_node *n)
{
    static const unsigned VALUES[][2] = {{PIN_SYNC, SYNC_OFF},
                                         {PIN_SYNC, SYNC_ON},
                                         {PIN_SYNC, SYNC_QUORUM},
                                         {PIN_SYNC, SYNC_STRICT},
                                         {PIN_SYNC_COUNT, 1},
                                         {PIN_FAILOVER, FAILOVER_AUTO},
                                         {PIN_FAILOVER, FAILOVER_DECLARED},
                                         {PIN_MAX_LAG, 0},
                                         {PIN_MAX_LAG, SIM_MAX_LAG},
                                         {PIN_MAX_LAG, 100 * SIM_MAX_LAG},
                                         {PIN_LEASE, 3000}};
    const unsigned *drawn = VALUES[sim_below(n->sim, HA_COUNT_OF(VALUES))];

    meddler_set(n->sim, drawn[0], drawn[1]);
}

static void
set_tuning(struct sim_node *at)
{
    struct sim *sim = at->sim;
    const uint8_t on_crash = (uint8_t)sim_below(sim, ON_CRASH_COUNT);
    const uint8_t on_return = (uint8_t)sim_below(sim, ON_RETURN_COUNT);
    const uint32_t grace_ms = sim_below(sim, 2) * 15000;

    sim_trace(sim,
              NULL,
              "THE OPERATOR TYPES hactl settings set HA_ON_CRASH=%u HA_RETURN=%u "
              "HA_BOOT_GRACE_MS=%u",
              on_crash,
              on_return,
              grace_ms);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->config.on_crash = on_crash;
        n->config.on_return = on_return;
        n->config.boot_grace_ms = grace_ms;
    }
    give_config(sim);
}

static void
set_tag(struct sim_node *n)
{
    static const char *const NAMES[] = {
        "nofailover", "nosync", "noloadbalance", "clonefrom", "priority", "delay", "upstream"};
    struct core_config *c = &n->config;
    bool *const flags[] = {
        &c->is_nofailover, &c->is_nosync, &c->is_noloadbalance, &c->is_clonefrom};
    const unsigned i = sim_below(n->sim, HA_COUNT_OF(NAMES));

    sim_trace(n->sim, n, "THE OPERATOR TYPES hactl tags set %s", NAMES[i]);
    if (i < HA_COUNT_OF(flags)) {
        *flags[i] = !*flags[i];
    } else if (i == HA_COUNT_OF(flags)) {
        c->priority = (uint16_t)sim_below(n->sim, 1000);
    } else if (i == HA_COUNT_OF(flags) + 1) {
        c->delay_ms = 3000;
    } else {
        memcpy(c->upstream, n->sim->nodes[(n->self + 1) % n->sim->n].address, HA_ADDRESS_MAX);
    }
    agent_give_tags(n);
}

static void
type_verb(struct sim_node *n)
{
    static const struct {
        uint8_t request;
        const char *words;
    } VERBS[] = {{REQUEST_PAUSE, "pause"},
                 {REQUEST_RESUME, "resume"},
                 {REQUEST_RESTART, "restart"},
                 {REQUEST_RELOAD, "reload"},
                 {REQUEST_LEVEL_HOLD, "level hold"},
                 {REQUEST_LEVEL_RELEASE, "level release"},
                 {REQUEST_ACCEPT, "accept"},
                 {REQUEST_PROMOTE, "site promote"}};
    const unsigned i = sim_below(n->sim, HA_COUNT_OF(VERBS));

    sim_trace(n->sim, n, "THE OPERATOR TYPES hactl %s", VERBS[i].words);
    faults_request(n, VERBS[i].request, NULL);
}

static void
name_last_primary(struct sim_node *n)
{
    operator_switch_over(n, &n->sim->nodes[n->sim->acked_node]);
}

/* The file keeps its PRIMARY_IP, whoever has been the primary since. */
static void
deploy(struct sim_node *n)
{
    struct declaration *d = &n->sim->declaration;

    sim_trace(n->sim, n, "THE OPERATOR DEPLOYS another HA_LEASE_MS");
    d->lease_ms = d->lease_ms == 2000 ? 1000 : 2000;
    faults_stop_softly(n);
}

void
meddler_type(struct sim *sim)
{
    static void (*const ACTS[])(struct sim_node *) = {set_policy,
                                                      set_policy,
                                                      set_policy,
                                                      set_tuning,
                                                      set_tag,
                                                      type_verb,
                                                      type_verb,
                                                      name_last_primary,
                                                      faults_stop_softly,
                                                      deploy};
    struct sim_node *n = &sim->nodes[sim_below(sim, sim->n)];

    if (n->is_on) {
        ACTS[sim_below(sim, HA_COUNT_OF(ACTS))](n);
    }
}

void
meddler_tidy_up(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->config.is_nofailover = n->config.is_nosync = false;
        n->config.delay_ms = 0;
        memset(n->config.upstream, 0, sizeof n->config.upstream);
        if (n->core.state.is_paused) {
            faults_request(n, REQUEST_RESUME, NULL);
        }
    }
    give_config(sim);
}
