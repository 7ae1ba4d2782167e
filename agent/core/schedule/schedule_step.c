#include "agent/core/schedule/schedule_step.h"

#include <stdio.h>
#include <string.h>

#define RETURN_MS 30000 /* within which a member that was stopped in order is expected back */

/* Each function here gets a step of no kind with a schedule that is due, and may give it one. */

static int64_t
overdue_s(const struct picture *p, const struct schedule *s)
{
    return (int64_t)(p->wall_ms / 1000) - s->at_s;
}

static bool
is_late(const struct picture *p, const struct schedule *s)
{
    return overdue_s(p, s) > SCHEDULE_GRACE_S;
}

static void
finish(struct schedule_step *step, const char *why_unnecessary)
{
    step->kind = SCHEDULE_STEP_REMOVE;
    (void)snprintf(step->schedule.why, sizeof step->schedule.why, "%s", why_unnecessary);
}

static void
miss(struct schedule_step *step, const char *why)
{
    step->kind = SCHEDULE_STEP_RECORD;
    step->schedule.phase = SCHEDULE_MISSED;
    (void)snprintf(step->schedule.why, sizeof step->schedule.why, "%.*s", HA_ERR_TEXT_MAX - 1, why);
}

/* True when there is no obstacle and it is not too late. `obstacle` may be NULL. */
static bool
may_go_on(const struct picture *p, struct schedule_step *step, const char *obstacle)
{
    if (is_late(p, &step->schedule)) {
        miss(step, obstacle != NULL ? obstacle : "it could not begin within ten minutes");
        return false;
    }
    return obstacle == NULL;
}

/* The switchover comes first, then the restarts of standbys, and that of the primary last. */
static unsigned
rank(const struct picture *p, const struct schedule *s)
{
    if (s->action == SCHEDULE_SWITCHOVER) {
        return 0;
    }
    return p->leader != NULL && strcmp(p->leader->address, s->member) == 0 ? 2 : 1;
}

/* An update stops one member after the other, and a restart beside it would take a second one. */
static bool
is_a_member_being_replaced(const struct picture *p)
{
    for (size_t i = 0; i < p->n; i++) {
        const struct picture_member *m = &p->members[i];

        if (!m->is_self && m->is_known && m->age_ms < RETURN_MS &&
            (m->status.awaits_turn || m->status.is_stopping)) {
            return true;
        }
    }
    return false;
}

/* Why `own` is not next, or NULL. A member that is away, or a switchover that has no candidate,
 * holds nobody up. */
static const char *
why_not_its_turn(const struct picture *p,
                 const struct schedule_facts *facts,
                 const struct schedule *own)
{
    if (p->core->state.is_paused) {
        return "the cluster was paused";
    }
    if (p->leader == NULL) {
        return "there was no primary";
    }
    if (own->phase == SCHEDULE_WAITING && is_a_member_being_replaced(p)) {
        return "another member was being stopped";
    }
    for (size_t i = 0; own->phase == SCHEDULE_WAITING && i < facts->n; i++) {
        const struct schedule *s = &facts->all[i];
        const bool is_restart = s->action == SCHEDULE_RESTART;
        const struct picture_member *m =
            is_restart || s->candidate[0] != '\0'
                ? picture_member_at(p, is_restart ? s->member : s->candidate)
                : conditions_best_candidate(p);
        const bool is_here = m != NULL && m->is_fresh;
        const bool is_able = is_here && (is_restart ? m->status.pg.run == PG_RUN_UP
                                                    : conditions_why_no_candidate(p, m) == NULL);
        const bool is_before =
            s->phase == SCHEDULE_WAITING && overdue_s(p, s) >= 0 && rank(p, s) < rank(p, own);

        if (is_restart && own->action == SCHEDULE_RESTART && s->phase == SCHEDULE_MISSED &&
            s->at_s == own->at_s && is_here && !is_able) {
            return "another member did not come back from its restart";
        }
        if ((s->phase == SCHEDULE_BEGUN && (is_here || (m != NULL && m->is_unwatched))) ||
            (is_before && is_able)) {
            return "another scheduled switchover or restart had to run first";
        }
    }
    return NULL;
}

/* ---- the switchover ---- */

/* After the declaration it ends as a request of Patroni's does. But nobody is watching, so one that
 * is still put off when its time is over is taken back. */
static void
follow_switchover(const struct picture *p, struct schedule_step *step)
{
    const struct schedule *s = &step->schedule;
    const struct picture_member *from = picture_member_at(p, s->member);
    const struct switchover_asked asked = {.candidate = s->candidate,
                                           .holder = from == NULL ? 0 : from->id,
                                           .reign = s->reign,
                                           .generation = s->generation,
                                           .is_overdue = is_late(p, s)};
    const char *declared = p->core->state.declaration.primary;
    const bool is_overdue = is_late(p, s) && from != NULL && p->leader == from;
    char text[SWITCHOVER_TEXT_MAX];

    if (is_overdue && strcmp(declared, s->candidate) == 0) {
        step->kind = SCHEDULE_STEP_DECLARE;
        memcpy(step->schedule.candidate, from->address, strlen(from->address) + 1);
        return;
    }
    if (is_overdue && strcmp(declared, s->member) == 0) {
        miss(step, "it did not complete within ten minutes, so the primary has not changed");
        return;
    }
    const enum switchover_end end = switchover_follow(p, &asked, text);

    if (end == SWITCHOVER_DONE) {
        finish(step, "");
    } else if (end != SWITCHOVER_PENDING) {
        miss(step, text);
    }
}

static void
step_switchover(const struct picture *p,
                const struct schedule_facts *facts,
                struct schedule_step *step)
{
    const struct state *state = &p->core->state;
    struct schedule *s = &step->schedule;
    const struct picture_member *to =
        s->candidate[0] == '\0' ? conditions_best_candidate(p) : picture_member_at(p, s->candidate);
    const char *obstacle = why_not_its_turn(p, facts, s);
    char unfit[HA_ERR_TEXT_MAX];

    if (p->leader != NULL && to == p->leader) {
        finish(step, "the chosen standby is already the primary");
        return;
    }
    if (p->leader != NULL && s->member[0] != '\0' && strcmp(p->leader->address, s->member) != 0) {
        finish(step, "another member is already the primary");
        return;
    }
    if (obstacle == NULL && to == NULL) {
        obstacle = "there was no standby to switch over to";
    } else if (obstacle == NULL && conditions_why_no_candidate(p, to) != NULL) {
        (void)snprintf(unfit,
                       sizeof unfit,
                       "%s could not take over: %s",
                       to->name,
                       conditions_why_no_candidate(p, to));
        obstacle = unfit;
    }
    if (!may_go_on(p, step, obstacle) || to == NULL || p->leader == NULL) {
        return;
    }
    step->kind = s->phase == SCHEDULE_BEGUN ? SCHEDULE_STEP_DECLARE : SCHEDULE_STEP_RECORD;
    s->phase = SCHEDULE_BEGUN;
    s->generation = state->generation;
    s->reign = state->reign;
    (void)snprintf(s->member, sizeof s->member, "%s", p->leader->address);
    (void)snprintf(s->candidate, sizeof s->candidate, "%s", to->address);
}

/* ---- a restart ---- */

static void
begin_restart(const struct picture *p,
              const struct schedule_facts *facts,
              struct schedule_step *step)
{
    const struct core *core = p->core;
    const char *obstacle = why_not_its_turn(p, facts, &step->schedule);
    struct err err = {0};

    if (obstacle == NULL && core->pg.run != PG_RUN_UP) {
        obstacle = "its PostgreSQL was not running";
    }
    if (obstacle == NULL &&
        conditions_judge(core, facts->server_version, &step->schedule.conditions, &err) != HA_OK) {
        obstacle = err.text;
    }
    if (err.code == HA_EREFUSED) {
        finish(step, err.text);
    } else if (may_go_on(p, step, obstacle)) {
        step->kind = SCHEDULE_STEP_RECORD;
        step->schedule.phase = SCHEDULE_BEGUN;
        step->schedule.boots = core->durable.boots;
    }
}

static void
follow_restart(const struct picture *p,
               const struct schedule_memory *memory,
               struct schedule_step *step)
{
    const struct schedule *s = &step->schedule;
    const bool has_ended = memory->restarted_at_s == s->at_s;

    if (memory->is_restarting) {
        return;
    }
    if (has_ended && memory->restart.code != HA_OK) {
        miss(step, memory->restart.text);
    } else if (has_ended) {
        finish(step, "");
    } else if (s->boots != p->core->durable.boots) {
        finish(step, "PostgreSQL was restarted together with its agent");
    } else if (is_late(p, s)) {
        miss(step, "its PostgreSQL was busy, or was not running");
    } else {
        step->kind = SCHEDULE_STEP_RESTART;
    }
}

/* An agent that answers has more time, to record a better reason itself. */
static void
watch_other_restart(const struct picture *p, struct schedule_step *step)
{
    const struct picture_member *m = picture_member_at(p, step->schedule.member);

    if (is_late(p, &step->schedule) && (m == NULL || (!m->is_fresh && !m->is_unwatched))) {
        miss(step, "its agent did not respond");
    } else if (overdue_s(p, &step->schedule) > 2 * (int64_t)SCHEDULE_GRACE_S) {
        miss(step, "its agent did not run it");
    }
}

static void
step_one(const struct picture *p,
         const struct schedule_facts *facts,
         const struct schedule_memory *memory,
         struct schedule_step *step)
{
    const struct core *core = p->core;
    const struct schedule *s = &step->schedule;
    const bool is_begun = s->phase == SCHEDULE_BEGUN;

    if (s->action == SCHEDULE_RESTART && strcmp(s->member, core->config.address) == 0) {
        if (is_begun) {
            follow_restart(p, memory, step);
        } else {
            begin_restart(p, facts, step);
        }
    } else if (!core->raft.is_ready) {
        return;
    } else if (s->action == SCHEDULE_RESTART) {
        watch_other_restart(p, step);
    } else if (is_begun &&
               (core->state.generation != s->generation || memory->declared_at_s == s->at_s)) {
        follow_switchover(p, step);
    } else {
        step_switchover(p, facts, step);
    }
}

struct schedule_step
schedule_step(const struct picture *p,
              const struct schedule_facts *facts,
              const struct schedule_memory *memory)
{
    const struct core *core = p->core;
    struct schedule_step step = {0};

    /* After a start the document is the remembered one, and may be newer than the state. */
    if (core->raft.leader == 0 || facts->document_version != core->state.document_version) {
        return step;
    }
    for (size_t i = 0; step.kind == SCHEDULE_STEP_NONE && i < facts->n; i++) {
        step.schedule = facts->all[i];
        if (step.schedule.phase == SCHEDULE_BEGUN ||
            (step.schedule.phase == SCHEDULE_WAITING && overdue_s(p, &step.schedule) >= 0)) {
            step_one(p, facts, memory, &step);
        }
    }
    return step;
}
