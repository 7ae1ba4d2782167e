/*
 * Gateways that hold their clients, by the rules of docs/reference/http-api.md, and what the oracle
 * demands of a hold. They read every agent that runs, each LOOK_US.
 */
#include <stdio.h>

#include "tests/lib/sim/sim.h"

#define LOOK_US (10 * SIM_MS)
#define OVERDUE_US (1200 * SIM_MS)
#define LATE_US (1500 * SIM_MS)

static void
look_again(struct sim *sim)
{
    sim_events_push(&sim->events,
                    (struct sim_event){.at = sim->now + LOOK_US, .kind = SIM_POOLERS});
}

void
poolers_start(struct sim *sim, unsigned n)
{
    sim->n_poolers = n;
    sim->poolers[1].takes_notice = !sim->is_staged; /* the first takes none */
    look_again(sim);
}

static void
say(struct sim_pooler *p, struct sim_node *n, uint8_t says)
{
    struct event e = {.type = EVENT_POOLER, .pooler = {.says = says, .hold_id = p->hold_id}};

    (void)snprintf(e.pooler.name, sizeof e.pooler.name, "gateway%d", (int)(p - n->sim->poolers));
    e.pooler.takes_notice = p->takes_notice;
    p->life_of[n->self] = says == POOLER_GONE ? 0 : n->life;
    p->quiet_id = says == POOLER_QUIET ? p->hold_id : p->quiet_id;
    agent_give(n, &e);
}

static void
begin(struct sim_pooler *p, struct sim_node *n)
{
    struct sim *sim = n->sim;
    const struct hold *h = &n->core.hold;

    p->hold_id = h->id;
    p->reign = h->reign;
    p->asker = n->self;
    p->since = sim->now;
    if (!sim->is_staged) {
        p->mood = sim->is_calm ? MOOD_PROMPT : (uint8_t)sim_below(sim, MOOD_DEAD);
    }
    if (p->mood == MOOD_DIES) {
        p->mood = MOOD_DEAD;
    } else if (p->mood != MOOD_SILENT) {
        p->until = sim->now + mono_sub(h->until, n->core.now) * SIM_MS;
        say(p, n, POOLER_BUSY);
    }
}

/* Readers are moved at once, and a notice finds a calm moment, unless a transaction runs or the
 * gateway is frozen. Like every fault, that ends. */
static void
drain(const struct sim_pooler *p, struct sim_node *n)
{
    const uint8_t mood = n->sim->is_calm && !n->sim->is_staged ? MOOD_PROMPT : p->mood;
    struct event e = {.type = EVENT_POOLER, .pooler.hold_id = n->core.hold.id};

    e.pooler.says = mood == MOOD_BUSY ? POOLER_BUSY : POOLER_QUIET;
    (void)snprintf(e.pooler.name, sizeof e.pooler.name, "gateway%d", (int)(p - n->sim->poolers));
    if (mood != MOOD_SILENT && !n->core.hold.is_judged) {
        agent_give(n, &e);
    }
}

static void
read_agent(struct sim_pooler *p, struct sim_node *n)
{
    const struct core *core = &n->core;
    const bool is_asker = p->until != 0 && p->asker == n->self;
    const uint64_t hold_id = core->hold.is_notice ? 0 : core->hold.id;

    if (core->hold.id != 0 && (core->hold.is_drain || (core->hold.is_notice && p->takes_notice))) {
        drain(p, n);
    } else if (hold_id != 0 && hold_id != p->hold_id && core->hold.reign >= p->reign) {
        begin(p, n);
    } else if (core->state.reign > p->reign ? core->state.is_opened
                                            : is_asker && hold_id == 0 && !core->state.is_vacant) {
        p->until = 0;
    } else if (is_asker && p->quiet_id != p->hold_id &&
               (p->mood == MOOD_PROMPT ||
                (p->mood == MOOD_LATE && n->sim->now > p->since + LATE_US))) {
        say(p, n, POOLER_QUIET);
    } else if (is_asker && p->takes_notice && p->mood == MOOD_BUSY && !core->hold.is_judged &&
               n->sim->now > p->since + OVERDUE_US) {
        say(p, n, POOLER_OVERDUE);
    }
}

static void
look(struct sim *sim, struct sim_pooler *p)
{
    for (struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        const bool is_connected = p->life_of[n->self] == n->life;

        if (!n->is_on || n->is_ending || n->agent_frozen_until >= sim->now ||
            n->node_frozen_until >= sim->now) {
            continue;
        }
        if (is_connected == (p->mood == MOOD_DEAD)) {
            say(p, n, is_connected ? POOLER_GONE : POOLER_HERE);
        } else if (is_connected) {
            read_agent(p, n);
        }
    }
    p->until = sim->now >= p->until ? 0 : p->until;
    p->n_exposed += sim->live_node < 0 && (p->until == 0 || p->quiet_id != p->hold_id);
    if (!sim->is_staged && p->mood == MOOD_DEAD && sim->now > p->since + 4 * LATE_US) {
        p->mood = MOOD_PROMPT;
    }
}

void
poolers_look(struct sim *sim)
{
    for (unsigned i = 0; i < sim->n_poolers; i++) {
        look(sim, &sim->poolers[i]);
    }
    look_again(sim);
}

static bool
is_anybody_busy(const struct sim_node *n)
{
    for (unsigned i = 0; i < n->sim->n_poolers; i++) {
        const struct sim_pooler *p = &n->sim->poolers[i];

        if (p->life_of[n->self] == n->life &&
            (p->quiet_id != n->core.hold.id || p->mood == MOOD_DEAD)) {
            return true;
        }
    }
    return false;
}

void
poolers_check(struct sim_node *n)
{
    const struct core *core = &n->core;
    const int64_t for_ms = mono_sub(core->now, core->hold.since);
    const bool waits = core->handover.machine.state == HANDOVER_QUIET ||
                       core->restart.machine.state == RESTART_QUIET ||
                       core->stop.machine.state == STOP_QUIET;
    const bool is_up = core->pg.run == PG_RUN_UP && !core->server.is_killing &&
                       core->server.op == PG_OP_NONE && core_has_lease(core);

    if (core->hold.id == 0 || core->is_exiting) {
        return;
    }
    if (for_ms > core->config.pause_ms + HOLD_WORK_MS ||
        mono_sub(core->hold.until, core->hold.since) > core->config.pause_ms + HOLD_WORK_MS) {
        sim_violation(n->sim, n, "gateways are to hold past their deadline");
    } else if (is_up && waits && for_ms > core->config.pause_ms) {
        sim_violation(n->sim, n, "it waits for gateways longer than HA_PAUSE_MS");
    } else if (is_up && waits && !core->hold.is_drain && !core->hold.is_notice &&
               !is_anybody_busy(n)) {
        sim_violation(n->sim, n, "it waits for a gateway that is quiet, or gone");
    } else if (is_up && !waits && !core_is_stopping(core) && core->state.is_opened &&
               !core->pg.is_in_recovery && !core->sync.is_closed &&
               core->handover.machine.state == HANDOVER_NONE &&
               core->restart.machine.state == RESTART_NONE) {
        sim_violation(n->sim, n, "it serves, and gateways still hold their clients");
    }
}
