/*
 * Three machines and a bad day. Faults at random moments seldom line up so that commits are at
 * stake, so a drill draws one of each in turn: a chore, a backlog, a blow to the primary, and an
 * operator who meddles during the wait. Only one machine ever stays away, so a majority is up, and
 * the cluster must take writes or name a command that makes it so.
 */
#include <string.h>

#include "store/state/voters.h"
#include "tests/sim/faults.h"

#define SECOND (1000LL * SIM_MS)
#define STEP_US (100 * SIM_MS)
#define FOUNDERS 3
#define SPARES 2
#define BULK_WRITES 120 /* several times SIM_MAX_LAG */
#define CHORE_US (40 * SECOND)
#define RECOVERY_US (200 * SECOND) /* the operator has time for several commands */

static struct sim_node *
last_primary(struct sim *sim)
{
    return &sim->nodes[sim->acked_node];
}

static bool
step(struct sim *sim)
{
    listing_repeat(sim);
    return sim_run(sim, sim->now + STEP_US);
}

static void
let_pass(struct sim *sim, int64_t us)
{
    for (const int64_t end = sim->now + us; sim->now < end && step(sim);) {
    }
}

static void
cut_off(struct sim_node *n, bool is_cut)
{
    sim_trace(n->sim, n, is_cut ? "---- is cut off" : "---- has its network again");
    for (unsigned k = 0; k < n->sim->n; k++) {
        n->sim->cut[n->self][k] = n->sim->cut[k][n->self] = is_cut && k != n->self;
    }
}

/* SIGTERM. The agent is started again, unless it is gone. */
static void
terminate(struct sim_node *n)
{
    sim_trace(n->sim, n, "---- gets SIGTERM");
    agent_give(n, &(struct event){.type = EVENT_STOP, .stop.takes_turn = true});
}

/* A founder that is not the primary. */
static struct sim_node *
draw_other(struct sim *sim)
{
    return &sim->nodes[(sim->acked_node + 1 + sim_below(sim, FOUNDERS - 1)) % FOUNDERS];
}

/* ---- chores ---- */

static void
reboot_primary(struct sim *sim)
{
    struct sim_node *old = last_primary(sim);
    const int64_t end = sim->now + CHORE_US;

    terminate(old);
    while (old->is_on && sim->now < end && step(sim)) {
    }
    old->is_stream_cut = sim_below(sim, 4) != 0;
    let_pass(sim, 4 * SECOND);
}

static void
switch_to(struct sim_node *to)
{
    operator_switch_over(last_primary(to->sim), to);
    let_pass(to->sim, 4 * SECOND);
}

/* The switchover may have to wait for its standby, and be forgotten. */
static void
switch_over(struct sim *sim)
{
    struct sim_node *to = draw_other(sim);

    to->is_stream_cut = sim_below(sim, 2) == 0;
    let_pass(sim, SECOND);
    switch_to(to);
}

/* The command comes first, because it prints how to install the new machine. That may take long. */
static void
add_or_replace(struct sim *sim)
{
    struct sim_node *old = draw_other(sim);
    struct sim_node *next = &sim->nodes[FOUNDERS];

    sim->has_commands = true;
    next->config.kind = old->config.kind;
    if (sim_below(sim, 3) != 0 && strcmp(old->address, sim->declaration.primary) != 0) {
        sim_trace(sim, old, "---- is to be replaced");
        faults_remove_member(sim, old, false);
    }
    next->is_gone = sim_below(sim, 2) == 0;
    sim_trace(sim, next, "---- is to be a member%s", next->is_gone ? ", and is late" : "");
    faults_add_member(sim, next);
    let_pass(sim, sim_between(sim, 0, 8 * SECOND));
}

/* A machine is switched off only when the status no longer shows it. */
static void
retire(struct sim_node *n)
{
    struct sim *sim = n->sim;

    sim_trace(sim, n, "---- is to be removed");
    faults_remove_member(sim, n, false);
    let_pass(sim, 8 * SECOND);
    if (state_member_at(&last_primary(sim)->core.state, n->address) == NULL) {
        n->is_wanted = false;
        agent_die(n, true);
    }
}

/* Two machines are replaced, perhaps while the third hears nothing of it. */
static void
move_house(struct sim *sim)
{
    struct sim_node *stays = &sim->nodes[FOUNDERS - 1];

    sim->has_commands = true;
    cut_off(stays, sim_below(sim, 3) != 0);
    for (unsigned i = FOUNDERS; i < sim->n; i++) {
        faults_add_member(sim, &sim->nodes[i]);
        let_pass(sim, 12 * SECOND);
    }
    switch_to(&sim->nodes[FOUNDERS]);
    memcpy(sim->declaration.primary, sim->nodes[FOUNDERS].address, HA_ADDRESS_MAX);
    for (struct sim_node *n = sim->nodes; n < stays; n++) {
        retire(n);
    }
    cut_off(stays, false);
    let_pass(sim, 15 * SECOND);
}

static void
do_chore(struct sim *sim)
{
    const unsigned digit = (unsigned)(sim->seed % 10);

    if (digit < 2) {
        reboot_primary(sim);
    } else if (digit == 2) {
        switch_over(sim);
    } else if (digit == 7 || digit == 8) {
        add_or_replace(sim);
    } else if (digit == 9) {
        move_house(sim);
    }
}

/* ---- the trouble ---- */

static void
build_backlog(struct sim *sim)
{
    sim_trace(sim, NULL, "---- standbys fall behind");
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->is_stream_cut |= sim_below(sim, 5) != 0;
    }
    let_pass(sim, sim_between(sim, 0, 6 * SECOND));
    postgres_write(last_primary(sim), sim_below(sim, 2) * BULK_WRITES);
    if (sim_below(sim, 4) == 0) {
        meddler_type(sim);
    }
    let_pass(sim, sim_between(sim, 0, 6 * SECOND));
}

/* Nobody starts before the last one has ended, and the primary's machine is late. */
static void
shut_down_all(struct sim_node *primary)
{
    struct sim *sim = primary->sim;
    const int64_t end = sim->now + CHORE_US;
    const int64_t apart_us = sim_below(sim, 3) == 0 ? SECOND : 0;
    bool was_gone[SIM_NODES_MAX] = {false};

    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        was_gone[n->self] = n->is_gone;
        n->is_gone = true;
        terminate(n);
        let_pass(sim, apart_us);
    }
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        while (n->is_on && sim->now < end && step(sim)) {
        }
        agent_die(n, true);
    }
    (void)lasting_bring_back(sim);
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->is_gone = was_gone[n->self] || n == primary;
    }
}

static void
strike(struct sim_node *primary)
{
    struct sim *sim = primary->sim;
    const unsigned how = sim_below(sim, 8);

    if (how < 2) {
        cut_off(primary, true);
    } else if (how < 4) {
        lasting_lose(primary);
    } else if (how == 4) {
        postgres_stop_dirty(primary, -11, true);
    } else if (how == 5) {
        primary->is_gone = true;
        terminate(primary);
    } else if (how == 6) {
        shut_down_all(primary);
    } else {
        lasting_lose(primary);
        for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
            agent_die(n, true);
        }
    }
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n->is_stream_cut = false;
    }
}

static void
sit_out(struct sim *sim)
{
    const bool meddles = sim_below(sim, 4) != 0;
    const int64_t end = sim->now + sim_between(sim, 5 * SECOND, 30 * SECOND);

    for (uint64_t n_acks = sim->n_acks; sim->now < end && step(sim); n_acks = sim->n_acks) {
        if (meddles && sim->n_acks == n_acks && sim_below(sim, 10) == 0) {
            meddler_type(sim);
        }
    }
    meddler_tidy_up(sim);
}

/* ---- the second check ---- */

/* The status advises HA_SYNC=on when commits wait. That is an answer only for want of machines. */
static bool
lacks_standbys(const struct sim *sim)
{
    unsigned n_copies = 0;

    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        n_copies += n->is_on && sim->is_member[n->self] && n->config.kind == MEMBER_DATABASE;
    }
    return n_copies <= declaration_count_voters(&sim->declaration) / 2;
}

static void
demand_writes(struct sim *sim, bool is_one_lost)
{
    const int64_t begin = sim->now;
    struct person person = {.has_only_hactl = true};
    unsigned n_good = 0;

    for (uint64_t n_acks = sim->n_acks; n_good < 10 && step(sim); n_acks = sim->n_acks) {
        n_good = sim->n_acks == n_acks ? 0 : n_good + 1;
        (void)operator_look(sim, &person, true);
        if (is_one_lost && sim->live_node >= 0 && (sim->now - begin) % (10 * SECOND) == 0 &&
            n_good == 0 && lacks_standbys(sim)) {
            meddler_set(sim, PIN_SYNC, SYNC_ON);
        }
        if (sim->now - begin > RECOVERY_US) {
            sim_violation(sim,
                          NULL,
                          "a majority is up, but %s, and no command that is named helps; rule %u",
                          sim->live_node < 0 ? "there is no primary" : "commits wait",
                          person.of_cluster.rule);
        }
    }
}

bool
drills_run(struct sim *sim)
{
    while (!faults_is_whole(sim) && sim->now < CHORE_US && step(sim)) {
    }
    let_pass(sim, 4 * SECOND);
    do_chore(sim);
    if (sim->has_commands) {
        demand_writes(sim, false);
    }
    if (sim_below(sim, 4) != 0) {
        build_backlog(sim);
    }
    struct sim_node *primary = last_primary(sim);

    strike(primary);
    sit_out(sim);
    cut_off(primary, false);
    if (sim_below(sim, 3) == 0) {
        (void)lasting_bring_back(sim);
    }
    demand_writes(sim, primary->is_gone);
    (void)lasting_bring_back(sim);
    return !sim->is_broken;
}

struct sim *
drills_new(uint64_t seed)
{
    static const uint8_t MODES[] = {
        SYNC_OFF, SYNC_OFF, SYNC_OFF, SYNC_ON, SYNC_ON, SYNC_QUORUM, SYNC_STRICT};
    static const uint64_t LAGS[] = {SIM_MAX_LAG, SIM_MAX_LAG, 16U << 20, 0};
    struct sim *sim = sim_make(seed);
    struct declaration *d = &sim->declaration;
    const bool has_witness = sim_below(sim, 2) == 0;
    const uint8_t on_return = (uint8_t)sim_below(sim, ON_RETURN_COUNT);

    sim->on_fault = faults_on_event;
    sim->n = FOUNDERS + SPARES;
    sim->delay_max = 2 * SIM_MS;
    sim->has_guardian = sim->has_link_lists = true;
    d->lease_ms = 2000;
    d->failover = sim_below(sim, 2) == 0 ? FAILOVER_AUTO : FAILOVER_DECLARED;
    d->sync = MODES[sim_below(sim, HA_COUNT_OF(MODES))];
    d->max_lag = LAGS[sim_below(sim, HA_COUNT_OF(LAGS))];
    for (unsigned i = 0; i < sim->n; i++) {
        struct sim_node *n = &sim->nodes[i];

        sim_init_node(sim, i);
        sim->is_member[i] = n->is_wanted = false;
        n->config.kind = has_witness && i == FOUNDERS - 1 ? MEMBER_WITNESS : MEMBER_DATABASE;
        n->config.is_joining = i >= FOUNDERS;
        n->config.on_stop = ON_STOP_HANDOVER;
        n->config.on_return = on_return;
        n->config.lapse_ms = 20000;
        n->config.mile_bytes = SIM_MILE_ALL;
        n->config.mile_ms = 2000;
        if (i < FOUNDERS) {
            faults_add_member(sim, n);
        }
    }
    memcpy(d->primary, sim->nodes[0].address, HA_ADDRESS_MAX);
    return sim;
}
