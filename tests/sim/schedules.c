/*
 * A person schedules a switchover and restarts: once amid the faults, and once in the calm after.
 * What must hold: each acts at most once, neither early nor late, and none waits for ever. In the
 * calm every restart happens, one at a time, and that of the primary last.
 */
#include <string.h>

#include "agent/api/schedule/schedule.h"
#include "tests/sim/duties.h"

#define SWITCHOVER SIM_NODES_MAX /* its place among the wishes; a restart has its member's */

static struct scheduler {
    uint64_t life;
    struct schedule_memory memory;
    struct schedule_step step;
    bool is_asking_restart;
    bool is_taking_back;
    struct proposal proposal;
} agents[SIM_NODES_MAX];

static struct {
    bool is_calm;
    bool is_recorded;
    int64_t asked_at;
    struct schedule wishes[SIM_NODES_MAX + 1]; /* at_s 0 = none */
    unsigned n_acts[SIM_NODES_MAX + 1];
    unsigned n_open; /* in the newest document: waiting or begun */
} batch;

void
schedules_draw(struct sim *sim)
{
    const int64_t wait_s = sim->is_calm ? 0 : sim_between(sim, 5, sim->faults_end / SIM_MS / 1000);
    /* Some are about to be too late, as after a long outage. */
    const int64_t age_s = !sim->is_calm && sim_below(sim, 3) == 0 ? SCHEDULE_GRACE_S : 0;
    const int64_t at_s = duties_wall_s(sim) + wait_s + sim_between(sim, 1, 6) - age_s;
    const struct sim_node *to = &sim->nodes[sim_below(sim, sim->n)];

    memset(&batch, 0, sizeof batch);
    batch.is_calm = sim->is_calm;
    batch.asked_at = sim->now + wait_s * 1000 * SIM_MS;
    for (const struct sim_node *n = sim->nodes; n < sim->nodes + sim->n; n++) {
        if (sim->is_member[n->self] && n->config.kind != MEMBER_WITNESS) {
            batch.wishes[n->self] = (struct schedule){.action = SCHEDULE_RESTART, .at_s = at_s};
            memcpy(batch.wishes[n->self].member, n->address, HA_ADDRESS_MAX);
        }
    }
    if (sim_below(sim, 2) == 0) {
        batch.wishes[SWITCHOVER].at_s = at_s;
        if (to->config.kind == MEMBER_DATABASE && sim_below(sim, 2) == 0) {
            memcpy(batch.wishes[SWITCHOVER].candidate, to->address, HA_ADDRESS_MAX);
        }
    }
}

void
schedules_observe(const struct document *doc)
{
    struct schedule s;

    batch.n_open = 0;
    for (size_t at = 0; schedule_next(doc, &at, &s);) {
        for (size_t i = 0; i < HA_COUNT_OF(batch.wishes); i++) {
            batch.is_recorded |= s.at_s == batch.wishes[i].at_s;
        }
        /* In the calm the clock does not leap, and a switchover may lack a candidate. */
        batch.n_open +=
            s.phase == SCHEDULE_BEGUN ||
            (s.phase == SCHEDULE_WAITING && (!batch.is_calm || s.action == SCHEDULE_RESTART));
    }
}

const char *
schedules_missing(const struct sim *sim)
{
    for (unsigned i = 0; batch.is_calm && i < sim->n; i++) {
        if (batch.wishes[i].at_s != 0 && batch.n_acts[i] == 0) {
            return "a scheduled restart has not happened";
        }
    }
    return batch.n_open != 0 ? "a schedule has not ended" : NULL;
}

/* ---- oracles ---- */

static void
check_time(struct sim_node *n, const struct schedule *s)
{
    const int64_t late_s = duties_wall_s(n->sim) - s->at_s;

    if (late_s < 0 || late_s > SCHEDULE_GRACE_S) {
        sim_violation(n->sim, n, "acts %lld s after the scheduled time", (long long)late_s);
    }
}

static void
count_act(struct sim_node *n, unsigned wish)
{
    if (++batch.n_acts[wish] > 1 && duties_have_one_history(n->sim)) {
        sim_violation(
            n->sim, n, "repeats a scheduled %s", schedule_action_name(batch.wishes[wish].action));
    }
}

/* After a switchover the former primary may be down, and then holds nobody up. */
static void
check_turn(struct sim_node *n)
{
    struct sim *sim = n->sim;
    const bool is_last = !n->pg.is_in_recovery && batch.wishes[SWITCHOVER].at_s == 0;

    for (unsigned i = 0; i < sim->n; i++) {
        if (i == n->self || batch.wishes[i].at_s == 0) {
            continue;
        }
        if (agents[i].memory.is_restarting) {
            sim_violation(sim, n, "restarts by schedule while node%u does", i + 1);
        } else if (is_last && batch.n_acts[i] == 0) {
            sim_violation(sim, n, "the primary restarts before node%u", i + 1);
        }
    }
}

/* ---- an agent ---- */

static void
restart(struct sim_node *n, struct scheduler *a)
{
    struct event e = {.type = EVENT_REQUEST,
                      .request = {.type = REQUEST_RESTART, .token = TOKEN_RESTART}};

    check_time(n, &a->step.schedule);
    a->memory.is_restarting = true;
    a->memory.restarted_at_s = a->step.schedule.at_s;
    a->is_asking_restart = true;
    agent_give(n, &e);
    a->is_asking_restart = false;
    if (a->memory.restarted_at_s != 0) {
        count_act(n, n->self);
        if (batch.is_calm) {
            check_turn(n);
        }
    }
}

static void
declare(struct sim_node *n, struct scheduler *a)
{
    const struct schedule *s = &a->step.schedule;
    struct event e = {
        .type = EVENT_REQUEST,
        .request = {.type = REQUEST_DECLARE, .token = TOKEN_SCHEDULE, .is_anew = true}};

    a->is_taking_back = strcmp(s->candidate, s->member) == 0;
    if (!a->is_taking_back) {
        check_time(n, s);
    }
    memcpy(e.request.primary, s->candidate, HA_ADDRESS_MAX);
    a->proposal.is_open = true;
    agent_give(n, &e);
}

void
schedules_on_reply(struct sim_node *n, const struct effect *e)
{
    struct scheduler *a = &agents[n->self];

    if (e->reply.token == TOKEN_RESTART) {
        a->memory.is_restarting = false;
        (void)err_set(&a->memory.restart, HA_EFAILED, "%s", e->reply.text);
        a->memory.restart.code = e->reply.rc;
        if (a->is_asking_restart && e->reply.rc == HA_EREFUSED) {
            a->memory.restarted_at_s = 0;
        }
        return;
    }
    a->proposal.is_open = false;
    if (e->reply.rc == HA_OK && a->step.kind == SCHEDULE_STEP_DECLARE) {
        a->memory.declared_at_s = a->step.schedule.at_s;
        if (!a->is_taking_back) {
            count_act(n, SWITCHOVER);
        }
    }
}

static void
store(struct scheduler *a, const struct schedule *s)
{
    const int rc = schedule_store(&a->proposal.candidate, s, NULL);

    REQUIRE(rc == HA_OK, "the document has room");
}

static void
ask(struct sim_node *n, struct scheduler *a)
{
    sim_trace(n->sim, n, "a person makes schedules");
    a->step.kind = SCHEDULE_STEP_NONE;
    document_copy(&a->proposal.candidate, &n->document.known);
    for (size_t i = 0; i < HA_COUNT_OF(batch.wishes); i++) {
        if (batch.wishes[i].at_s != 0) {
            store(a, &batch.wishes[i]);
        }
    }
    duties_propose(n, &a->proposal, TOKEN_SCHEDULE);
}

void
schedules_look(struct sim_node *n, const struct picture *p)
{
    static const char *const KINDS[] = {"", "record", "remove", "declare", "restart"};
    struct sim *sim = n->sim;
    struct scheduler *a = &agents[n->self];
    const struct schedule *s = &a->step.schedule;

    if (a->life != n->life) {
        memset(a, 0, sizeof *a);
        a->life = n->life;
    }
    if (a->proposal.is_open || core_is_stopping(&n->core)) {
        return;
    }
    if (!batch.is_recorded && batch.is_calm == sim->is_calm && sim->now >= batch.asked_at &&
        n->core.raft.is_ready) {
        ask(n, a);
        return;
    }
    a->step = schedule_step_of(p, &n->document.known, 0, &a->memory);
    if (a->step.kind == SCHEDULE_STEP_NONE) {
        return;
    }
    sim_trace(sim,
              n,
              "scheduled %s of %s: %s, %s %s",
              schedule_action_name(s->action),
              s->member,
              KINDS[a->step.kind],
              schedule_phase_name(s->phase),
              s->why);
    duties_endanger(sim, n, 8);
    if (a->step.kind == SCHEDULE_STEP_RESTART) {
        restart(n, a);
    } else if (a->step.kind == SCHEDULE_STEP_DECLARE) {
        declare(n, a);
    } else {
        document_copy(&a->proposal.candidate, &n->document.known);
        if (a->step.kind == SCHEDULE_STEP_RECORD) {
            store(a, s);
        } else {
            schedule_remove(&a->proposal.candidate, s);
        }
        duties_propose(n, &a->proposal, TOKEN_SCHEDULE);
    }
}
