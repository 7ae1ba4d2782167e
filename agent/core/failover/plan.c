#include "agent/core/failover/plan.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/core/failover/governor.h"
#include "agent/core/failover/loss.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "agent/core/view/tags.h"
#include "base/require.h"
#include "base/text.h"
#include "store/commands/apply.h"
#include "store/state/sync.h"

#define ROUNDS_MAX 16 /* changes of members come first, one in each */

/* What the governor decided in one step. */
struct decision {
    const struct command *proposal; /* or NULL */
    struct plan_step said;
};

static void add(struct plan *plan, uint16_t rule, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

static void
add(struct plan *plan, uint16_t rule, const char *fmt, ...)
{
    struct plan_step *step = &plan->steps[plan->n_steps];
    va_list args;

    if (plan->n_steps == PLAN_STEPS_MAX) {
        return;
    }
    plan->n_steps++;
    step->rule = rule;
    va_start(args, fmt);
    (void)vsnprintf(step->text, sizeof step->text, fmt, args);
    va_end(args);
}

/* A rule logs itself when it is news, so it is made news; behind a proposal stands why it was. */
static struct decision
decide(struct core *copy, struct effect_list *fx, void (*step)(struct core *, struct effect_list *))
{
    struct decision d = {0};

    governor_explain_again(copy);
    proposer_skip_waiting(copy);
    fx->n = 0;
    step(copy, fx);
    for (uint32_t i = 0; i < fx->n; i++) {
        const struct effect *e = &fx->at[i];

        if (e->type == EFFECT_PROPOSE) {
            d.proposal = &e->propose;
            d.said.rule = 0;
        } else if (e->type == EFFECT_LOG && e->log.rule != 0 &&
                   (d.proposal == NULL || d.said.rule == 0)) {
            d.said.rule = e->log.rule;
            (void)text_copy(d.said.text, sizeof d.said.text, e->log.text);
        }
    }
    return d;
}

static int
apply(struct core *copy, struct effect_list *fx, struct command *command)
{
    proposer_skip_waiting(copy);
    fx->n = 0;
    (void)effect_propose(copy, fx, command); /* numbers it as its own */
    return apply_command(&copy->state, command);
}

/* ---- what the standbys do by themselves ---- */

static struct status *
status_of(struct core *copy, uint64_t id)
{
    if (id == copy->durable.id) {
        return &copy->status;
    }
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        if (copy->peers[i].address[0] != 0 && copy->peers[i].status.id == id) {
            return &copy->peers[i].status;
        }
    }
    return NULL;
}

static bool
fetch(const struct core *copy, struct status *st, const struct status *from)
{
    if (copy->governor.fetch_member != st->id || from == NULL ||
        !candidate_has_more(&from->pg, &st->pg)) {
        return false;
    }
    st->pg.timeline = from->pg.timeline;
    st->pg.lineage = from->pg.lineage;
    st->pg.lsn = from->pg.lsn;
    return true;
}

/* It streams from the lost primary no more; its disk says so where that counts. */
static bool
freeze(const struct core *copy, struct status *st)
{
    const struct state *s = &copy->state;

    if (copy->governor.freeze_reign != s->reign || st->pg.run != PG_RUN_UP ||
        !st->pg.is_in_recovery ||
        (st->frozen_reign == s->reign && st->frozen_epoch >= s->sync_epoch)) {
        return false;
    }
    st->frozen_reign = s->reign;
    st->frozen_epoch = s->sync_epoch;
    return true;
}

/* True when a standby changed, so that the governor may decide something else. */
static bool
let_standbys_act(struct core *copy)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(copy, list);
    const struct status *from = status_of(copy, copy->governor.fetch_from);
    bool has_moved = false;

    for (size_t i = 0; i < n; i++) {
        struct status *st = status_of(copy, list[i].member->id);

        if (list[i].is_fresh && st != NULL && list[i].member->kind == MEMBER_DATABASE) {
            has_moved |= fetch(copy, st, from) || freeze(copy, st);
        }
    }
    return has_moved;
}

/* ---- what follows from a decision ---- */

static void
add_risk(struct loss *loss, const char *what, const char *detail)
{
    const size_t len = strlen(loss->text);

    (void)snprintf(
        loss->text + len, sizeof loss->text - len, "%s%s: %s", len == 0 ? "" : "; ", what, detail);
}

/* `to` is the member that takes over. */
static void
note_risk(const struct core *copy, const struct member *to, struct plan *plan)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(copy, list);
    const struct candidate *c = to == NULL ? NULL : candidate_find(list, n, to->id);
    struct loss loss;

    loss_judge(copy,
               c != NULL && c->unfit == NULL ? c : NULL,
               plan->kind != PLAN_FAILOVER && plan->from[0] != 0,
               &loss);
    if (c != NULL && c->lack == LACK_OWN) {
        add_risk(&loss,
                 "queries that need something that is missing on the new primary",
                 c->status->pg.lacks);
    }
    if (c != NULL && c->is_fresh && damage_is_known(&c->status->pg)) {
        add_risk(&loss,
                 "the new primary has corrupted data, so queries that read damaged data there "
                 "will fail. PostgreSQL reported",
                 c->status->pg.damage);
    }
    if (loss.text[0] != 0) {
        memcpy(plan->risk, loss.text, sizeof plan->risk);
    } else if (loss.commits == LOSS_UNACKNOWLEDGED) {
        (void)snprintf(plan->risk, sizeof plan->risk, "nothing that was committed");
    } else if (plan->kind == PLAN_SWITCHOVER) {
        (void)snprintf(plan->risk,
                       sizeof plan->risk,
                       "nothing: if a step fails, %s continues as the primary",
                       plan->from);
    }
}

static void
note_switchover(const struct core *copy, const struct command *c, struct plan *plan)
{
    const struct state *s = &copy->state;
    const struct member *to = state_member(s, c->handover.to);
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(copy, list);

    if (to == NULL) {
        return;
    }
    plan->kind = PLAN_SWITCHOVER;
    add(plan, 0, "%s runs a checkpoint; clients are not affected yet", plan->from);
    add(plan, 0, "%s shuts down cleanly; writes stop at this point", plan->from);
    add(plan, 0, "%s confirms that it has received all WAL", to->address);
    add(plan, 0, "%s is promoted to primary, on a new timeline; writes continue", to->address);
    for (size_t i = 0; i < n; i++) {
        if (list[i].member != to && list[i].is_fresh && list[i].member->kind == MEMBER_DATABASE) {
            add(plan, 0, "%s replicates from the new primary", list[i].member->address);
        }
    }
    plan->outage = "less than a second";
    note_risk(copy, to, plan);
}

static void
note_failover(const struct core *copy, const struct command *c, struct plan *plan)
{
    const struct state *s = &copy->state;
    const struct member *to = state_member(s, c->appoint.holder);

    plan->kind = PLAN_FAILOVER;
    plan->successor = c->appoint.holder;
    add(plan,
        0,
        s->sysid == 0 ? "%s becomes the first primary"
                      : "%s is promoted to primary, on a new timeline; writes continue",
        to == NULL ? "" : to->address);
    plan->outage = "writes have already stopped, and continue within seconds";
    note_risk(copy, to, plan);
}

static void
note_wait(const struct core *copy, const struct decision *last, bool is_news, struct plan *plan)
{
    if (copy->governor.freeze_reign == copy->state.reign) { /* a successor is being chosen */
        plan->from[0] = 0;
    }
    plan->outage = plan->from[0] != 0 ? "none" : "writes stay stopped until the wait is over";
    if (last->said.rule == RULE_DECLARED_IS_PRIMARY) {
        plan->kind = is_news ? PLAN_DECLARATION : PLAN_NOTHING;
        return;
    }
    plan->kind = PLAN_WAITS;
    plan->waits = last->said;
    if (is_news && !copy->state.is_paused) { /* it takes place when the wait is over */
        note_risk(copy, state_member_at(&copy->state, plan->primary), plan);
    }
    if (last->said.rule == 0) {
        (void)snprintf(plan->waits.text,
                       sizeof plan->waits.text,
                       "a switchover is in progress, or was canceled a moment ago");
    }
}

/* ---- the request ---- */

static void
note_primary(const struct core *core, struct plan *plan)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);

    for (size_t i = 0; i < n; i++) {
        if (list[i].member->id == core->state.holder && !core->state.is_vacant &&
            list[i].is_fresh && list[i].status->reign == core->state.reign &&
            list[i].status->lease_left_ms > 0) {
            memcpy(plan->from, list[i].member->address, sizeof plan->from);
        }
    }
}

/* False: it changes nothing that is agreed upon. */
static bool
note_request(const struct state *before, const struct state *after, struct plan *plan)
{
    memcpy(plan->primary, after->declaration.primary, sizeof plan->primary);
    if (before->is_paused != after->is_paused) {
        add(plan, 0, "the cluster is %s", after->is_paused ? "paused" : "resumed");
        return true;
    }
    if (strcmp(before->declaration.primary, after->declaration.primary) != 0) {
        add(plan,
            0,
            "configuration %llu chooses %s as the primary",
            (unsigned long long)after->generation,
            after->declaration.primary);
        return true;
    }
    return false;
}

int
core_plan(const struct core *core, const struct event *request, struct plan *out)
{
    struct core copy = *core;
    struct effect_list fx;
    struct command command;
    struct decision d;
    bool is_news;

    memset(out, 0, sizeof *out);
    (void)snprintf(out->risk, sizeof out->risk, "nothing");
    if (!core->raft.is_ready || !mono_reached(core->now, core->tilt_until)) {
        return HA_ENOTLEADER;
    }
    proposer_command(request, &command);
    if (core_self(core) == NULL || apply(&copy, &fx, &command) != HA_OK) {
        return HA_EREFUSED;
    }
    note_primary(core, out);
    is_news = note_request(&core->state, &copy.state, out);
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        d = decide(&copy, &fx, governor_step);
        if (d.proposal == NULL && !let_standbys_act(&copy)) {
            break;
        }
        add(out, d.said.rule, "%s", d.said.text);
        if (d.proposal != NULL && d.proposal->type == COMMAND_APPOINT) {
            note_failover(&copy, d.proposal, out);
            return HA_OK;
        }
        if (d.proposal != NULL && d.proposal->type == COMMAND_HANDOVER &&
            d.proposal->handover.to != 0) {
            note_switchover(&copy, d.proposal, out);
            return HA_OK;
        }
        if (d.proposal != NULL) {
            command = *d.proposal;
            if (apply(&copy, &fx, &command) != HA_OK) {
                break;
            }
        }
    }
    note_wait(&copy, &d, is_news, out);
    return HA_OK;
}

/* ---- the loss of the primary ---- */

/* What it said last stays known, as it would. The others lose their links with it. */
static void
silence_holder(struct core *copy)
{
    const uint64_t others = ~sync_bit(&copy->state, copy->state.holder);

    copy->was_holder_live = true;
    copy->status.linked &= others;
    if (copy->state.holder == copy->durable.id) {
        copy->status_at = (struct mono){0};
    }
    for (size_t i = 0; i < CORE_PEERS_MAX; i++) {
        copy->peers[i].status.linked &= others;
        if (copy->peers[i].status.id == copy->state.holder) {
            copy->peers[i].heard_at = mono_add(copy->now, -2 * (int64_t)STATUS_FRESH_MS);
        }
    }
}

/* The report of a streaming standby can be older than the confirmed position in the log, so the two
 * cannot be compared. In a real failover, each standby reports again after it has disconnected. */
static void
forget_position_newer_than_reports(struct core *copy)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(copy, list);
    struct state *s = &copy->state;

    for (const struct candidate *c = list; c < list + n; c++) {
        if (c->unfit == NULL && (sync_bit(s, c->member->id) & s->sync_set) != 0 &&
            c->status->pg.is_streaming && c->status->pg.lsn < s->position.confirmed_lsn) {
            s->position.confirmed_lsn = c->status->pg.lsn;
        }
    }
}

void
core_plan_loss(const struct core *core, uint8_t failover, struct plan *out)
{
    struct core copy = *core;
    struct effect_list fx;
    struct decision d;
    unsigned round = 0;

    REQUIRE(core->state.is_opened && !core->state.is_vacant, "only a primary can be lost");
    memset(out, 0, sizeof *out);
    memset(&copy.state.consent.given, 0, sizeof copy.state.consent.given);
    if (failover != copy.state.declaration.failover) {
        copy.state.declaration.failover = failover;
        copy.state.consent.limits.needs_person = false;
        copy.state.consent.earlier.needs_person = false;
    }
    silence_holder(&copy);
    forget_position_newer_than_reports(&copy);
    do {
        d = decide(&copy, &fx, governor_fail_over);
    } while (d.proposal == NULL && let_standbys_act(&copy) && ++round < ROUNDS_MAX);
    if (d.proposal == NULL || d.proposal->type != COMMAND_APPOINT) {
        note_wait(&copy, &d, false, out);
    } else {
        note_failover(&copy, d.proposal, out);
        ENSURE(out->successor != core->state.holder, "a lost member does not succeed itself");
    }
}
