/*
 * Plain machines, each with a file of its own. An operator sets the policy in all files, and later
 * a member boots with another file: a minimal one, an old one, or one that was edited long ago. No
 * such boot may change the policy, and the ledger (outsider.c) takes none for a consent. But
 * lines that leave all files count, and so does a restart with another primary after a loss.
 */
#include <string.h>

#include "store/state/defaults.h"
#include "store/state/pins.h"
#include "tests/sim/faults.h"

#define SECOND (1000LL * SIM_MS)
#define STEP_US (100 * SIM_MS)
#define WHOLE_US (90 * SECOND)
#define FOUNDERS 3

enum boot {
    BOOT_REINSTALLED = 0,
    BOOT_JOINS,
    BOOT_RESTARTS,
    BOOT_WAS_AWAY, /* while the policy changed; then only its PRIMARY_IP is corrected */
    BOOT_IN_OUTAGE,
    BOOT_AFTER_REMOVAL,
    BOOT_EDITED_AFTER_LOSS,
    BOOT_COUNT,
};

/* What a variable that is not set reads as. */
static const struct pins DEFAULTS = {
    .mask = PINS_ALL, .lease_ms = HA_LEASE_MS_DEFAULT, .max_lag = 16U << 20};

static void
let_pass(struct sim *sim, int64_t us)
{
    for (const int64_t end = sim->now + us; sim->now < end && sim_run(sim, sim->now + STEP_US);) {
        listing_repeat(sim);
    }
}

static void
await_whole(struct sim *sim)
{
    for (const int64_t end = sim->now + WHOLE_US;
         !faults_is_whole(sim) && sim->now < end && !sim->is_broken;) {
        let_pass(sim, STEP_US);
    }
    let_pass(sim, 3 * SECOND);
}

static void
draw_policy(struct sim *sim)
{
    static const uint8_t MODES[] = {SYNC_OFF, SYNC_OFF, SYNC_ON, SYNC_QUORUM, SYNC_STRICT};
    struct declaration *d = &sim->declaration;

    d->lease_ms = sim_below(sim, 2) == 0 ? 2000 : 3000;
    d->max_lag = sim_below(sim, 2) == 0 ? SIM_MAX_LAG : 16U << 20;
    d->failover = sim_below(sim, 2) == 0 ? FAILOVER_AUTO : FAILOVER_DECLARED;
    d->sync = MODES[sim_below(sim, HA_COUNT_OF(MODES))];
    d->sync_count = d->sync == SYNC_OFF ? 0 : 1;
}

/* The file has today's members and primary, and those variables that `set` names. */
static void
write_file(struct sim_node *n, struct pins set)
{
    struct declaration *d = &n->config.declaration;

    *d = n->sim->declaration;
    pins_lay_over(&DEFAULTS, d);
    pins_lay_over(&set, d);
    n->config.unset = PINS_ALL & (uint8_t)~set.mask;
    n->has_own_file = true;
    sim_trace(n->sim,
              n,
              "---- its file has primary %s, variables %#x, failover %u, sync %u",
              d->primary,
              set.mask,
              d->failover,
              d->sync);
}

static struct pins
policy_of(const struct declaration *d)
{
    struct pins set = pins_take(d, PINS_ALL);

    set.mask = d->sync_count == 0 ? PINS_ALL & (uint8_t)~PIN_BIT(PIN_SYNC_COUNT) : PINS_ALL;
    return set;
}

static void
stop(struct sim_node *n)
{
    n->is_gone = true;
    faults_stop_softly(n);
    for (const int64_t end = n->sim->now + WHOLE_US;
         n->is_on && n->sim->now < end && !n->sim->is_broken;) {
        let_pass(n->sim, STEP_US);
    }
}

static void
restart(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const int64_t begin = sim->now;

    faults_stop_softly(n);
    while (n->booted_at <= begin && sim->now < begin + WHOLE_US && !sim->is_broken) {
        let_pass(sim, STEP_US);
    }
    let_pass(sim, 5 * SECOND);
}

static void
demand_policy(struct sim *sim, const char *what)
{
    const struct pins wanted = pins_take(&sim->declaration, PINS_ALL);

    for (struct sim_node *n = sim->nodes; n < sim->nodes + FOUNDERS; n++) {
        const struct pins in_force = pins_take(&n->core.state.declaration, PINS_ALL);

        if (n->is_on && n->core.raft.is_ready && !pins_equal(&in_force, &wanted)) {
            sim_violation(sim, n, "%s", what);
        }
    }
}

/* The documented way: the file is changed on each machine that runs, and its agent restarted. */
static void
deploy_policy(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + FOUNDERS; n++) {
        if (!n->is_gone) {
            write_file(n, policy_of(&sim->declaration));
            restart(n);
        }
    }
    demand_policy(sim, "the edited files have not changed the policy");
}

static struct sim_node *
draw_standby(struct sim *sim)
{
    return &sim->nodes[(sim->acked_node + 1 + sim_below(sim, FOUNDERS - 1)) % FOUNDERS];
}

/* The operator corrects the files after a switchover, and restarts nothing. Then the new primary
 * hands over or falls behind, the one that serves is lost, and a machine boots. */
static void
boot_in_outage(struct sim *sim)
{
    struct sim_node *named = &sim->nodes[sim->acked_node == 0];
    struct sim_node *booting = sim_below(sim, 2) == 0 ? named : &sim->nodes[FOUNDERS - 1];
    const bool is_switched = sim_below(sim, 3) != 0;

    if (is_switched) {
        operator_switch_over(named, named);
        let_pass(sim, 10 * SECOND);
    }
    memcpy(sim->declaration.primary, named->address, HA_ADDRESS_MAX);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + FOUNDERS; n++) {
        write_file(n, policy_of(&sim->declaration));
    }
    stop(is_switched ? named : booting);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + FOUNDERS; n++) {
        n->is_stream_cut = true;
    }
    let_pass(sim, 12 * SECOND);
    struct sim_node *primary = &sim->nodes[sim->acked_node];

    agent_die(primary, true);
    (void)lasting_bring_back(sim);
    lasting_lose(primary);
    if (is_switched && booting != named) {
        agent_die(booting, true);
    }
    for (struct sim_node *n = sim->nodes; n < sim->nodes + FOUNDERS; n++) {
        n->is_stream_cut = false;
    }
    let_pass(sim, 40 * SECOND);
    (void)lasting_bring_back(sim);
}

static void
remove_policy(struct sim *sim)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + FOUNDERS; n++) {
        demand_policy(sim, "a line that a file still has counts no more");
        write_file(n, (struct pins){0});
        restart(n);
    }
    struct declaration *d = &sim->declaration;

    pins_lay_over(&DEFAULTS, d);
    d->sync = defaults_sync(defaults_count(NULL, d));
    d->failover = defaults_failover(defaults_count(NULL, d), d->sync);
    await_whole(sim);
    demand_policy(sim, "the removed lines still count");
}

static void
edit_after_loss(struct sim *sim)
{
    struct sim_node *named = &sim->nodes[1];

    pins_lay_over(&DEFAULTS, &sim->declaration); /* asynchronous, so a failover needs consent */
    deploy_policy(sim);
    let_pass(sim, 30 * SECOND); /* the role returns to the declared primary */
    agent_die(&sim->nodes[0], true);
    lasting_lose(&sim->nodes[0]);
    let_pass(sim, 20 * SECOND);
    memcpy(sim->declaration.primary, named->address, HA_ADDRESS_MAX);
    outsider_on_edit(named);
    for (struct sim_node *n = named; n < sim->nodes + FOUNDERS; n++) {
        write_file(n, policy_of(&sim->declaration));
        restart(n);
    }
    let_pass(sim, 40 * SECOND);
    if (!postgres_is_live(named)) {
        sim_violation(sim, named, "the edit and the restarts have brought no primary");
    }
    (void)lasting_bring_back(sim);
}

static void
boot_with(struct sim_node *n, enum boot boot, struct pins file)
{
    struct sim *sim = n->sim;

    if (boot == BOOT_JOINS) {
        n = &sim->nodes[FOUNDERS];
        sim->has_commands = true;
        faults_add_member(sim, n);
    } else if (boot == BOOT_WAS_AWAY) {
        memcpy(sim->declaration.primary, sim->nodes[1].address, HA_ADDRESS_MAX);
    }
    write_file(n, file);
    if (boot == BOOT_REINSTALLED) {
        n->config.is_joining = true;
        faults_add(sim, FAULT_DISK_LOST, n->self, sim->now + STEP_US, STEP_US);
    } else if (boot == BOOT_RESTARTS || boot == BOOT_AFTER_REMOVAL) {
        faults_stop_softly(n);
    }
    (void)lasting_bring_back(sim);
    let_pass(sim, 15 * SECOND);
    await_whole(sim);
}

bool
environments_run(struct sim *sim)
{
    const enum boot boot = (enum boot)(sim->seed / 2 % BOOT_COUNT);
    const struct pins old = policy_of(&sim->declaration);

    await_whole(sim);
    struct sim_node *n = draw_standby(sim);

    if (boot == BOOT_IN_OUTAGE) {
        boot_in_outage(sim);
        return !sim->is_broken;
    }
    if (boot == BOOT_EDITED_AFTER_LOSS) {
        edit_after_loss(sim);
        return !sim->is_broken;
    }
    if (boot == BOOT_WAS_AWAY) {
        write_file(n, old);
        stop(n);
    }
    for (unsigned i = sim_below(sim, 3); i < 3; i++) {
        draw_policy(sim);
        deploy_policy(sim);
    }
    if (boot == BOOT_AFTER_REMOVAL) {
        remove_policy(sim);
    }
    if (boot != BOOT_WAS_AWAY) {
        await_whole(sim);
        n = draw_standby(sim);
    }
    const bool is_minimal = boot != BOOT_WAS_AWAY && sim_below(sim, 2) == 0;

    boot_with(n, boot, is_minimal ? (struct pins){0} : old);
    demand_policy(sim,
                  is_minimal ? "a boot with a minimal file has changed the policy"
                             : "a boot with an old file has changed the policy");
    return !sim->is_broken;
}

struct sim *
environments_new(uint64_t seed)
{
    struct sim *sim = sim_make(seed);
    const bool has_witness = sim_below(sim, 2) == 0;

    sim->on_fault = faults_on_event;
    sim->n = FOUNDERS + 1;
    sim->delay_max = 2 * SIM_MS;
    sim->has_guardian = sim->has_link_lists = true;
    draw_policy(sim);
    for (unsigned i = 0; i < sim->n; i++) {
        struct sim_node *n = &sim->nodes[i];

        sim_init_node(sim, i);
        sim->is_member[i] = n->is_wanted = false;
        n->config.kind = has_witness && i == FOUNDERS - 1 ? MEMBER_WITNESS : MEMBER_DATABASE;
        n->config.is_joining = i == FOUNDERS;
        n->is_reader = i == FOUNDERS && sim_below(sim, 2) == 0;
        n->config.on_stop = ON_STOP_HANDOVER;
        n->config.lapse_ms = 20000;
        n->config.mile_bytes = SIM_MILE_ALL;
        n->config.mile_ms = 2000;
        if (i < FOUNDERS) {
            faults_add_member(sim, n);
        }
    }
    memcpy(sim->declaration.primary, sim->nodes[0].address, HA_ADDRESS_MAX);
    return sim;
}
