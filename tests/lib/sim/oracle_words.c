/*
 * Whatever an agent says of what is at risk must be true (S2). "Nothing" is compared with the disks
 * at once. "Nothing that was acknowledged" is a promise, and is judged when the next reign opens.
 * A member that has not got the newest record yet speaks of the past, and is not judged.
 *
 * Without a primary there must be advice, and an operator must be able to follow each step of it.
 */
#include "agent/api/api_json.h"
#include "agent/api/findings/findings.h"
#include "agent/core/advice/advice.h"
#include "agent/core/failover/loss.h"
#include "agent/core/failover/readiness.h"
#include "tests/lib/sim/sim.h"

#define EVERY_STEPS 251         /* anybody may ask, in any state */
#define EVERY_STEPS_IN_DOUBT 13 /* and does while nobody writes */

/* A reign acknowledges commits before its timeline is on record. */
static struct sim_place
last_commit(const struct sim *sim, const struct state *s)
{
    const uint64_t reign = sim->last_ack[s->reign].lsn != 0 ? s->reign : s->opened_reign;

    return (struct sim_place){sim->last_ack[reign].branch, sim->last_ack[reign].lsn};
}

static bool
is_judged(const struct sim_node *n)
{
    const struct sim *sim = n->sim;
    const struct state *s = &n->core.state;

    return s->era == sim->era && s->site.changes == 0 && !state_is_following(s) &&
           s->reign == sim->record.reign && s->sync_epoch == sim->record.sync_epoch &&
           s->opened_reign >= sim->commits.opened_reign && !sim->has_hidden_pauses &&
           !sim->commits.has_bad_storage && last_commit(sim, s).lsn != 0;
}

static void
note_promise(struct sim_node *n, const char *words)
{
    struct sim_commits *c = &n->sim->commits;

    c->promised = last_commit(n->sim, &n->core.state);
    c->promised_reign = n->core.state.opened_reign;
    c->promised_by = words;
}

/* `to` is the member that would take over, or NULL. */
static void
judge_loss(struct sim_node *n, const struct candidate *to)
{
    const struct sim_node *has = to == NULL ? NULL : sim_node_at(n->sim, to->member->address);
    struct loss loss;

    loss_judge(&n->core, to, false, &loss);
    if (loss.commits == LOSS_UNACKNOWLEDGED) {
        note_promise(n, "the guarantee");
    } else if (loss.commits == LOSS_NONE && has != NULL && has->pg.run == PG_RUN_UP &&
               has->core.durable.id == to->member->id &&
               commits_lacks(has, last_commit(n->sim, &n->core.state))) {
        sim_violation(n->sim,
                      n,
                      "S2: says that nothing is at risk, but node%u lacks a commit",
                      has->self + 1U);
    }
}

/* Why nobody could follow that step, or NULL. */
static const char *
why_impossible(const struct picture *p, const struct advice *advice, const struct advice_step *step)
{
    const struct picture_member *m =
        step->member == NULL ? NULL : picture_member_at(p, step->member);

    if (step->action == ACTION_START && advice->n_absent == 0) {
        return "all members answer";
    }
    if (step->action != ACTION_SWITCHOVER && step->action != ACTION_ACCEPT &&
        step->action != ACTION_FORCE) {
        return NULL;
    }
    if (m == NULL || !m->is_fresh || m->kind == MEMBER_WITNESS) {
        return "that is no database member that answers";
    }
    if (step->action == ACTION_SWITCHOVER && m->is_leader) {
        return "that member is the primary";
    }
    const bool has_majority = advice->problem != PROBLEM_NO_MAJORITY &&
                              advice->problem != PROBLEM_COMMITS_WAIT &&
                              p->core->governor_rule != RULE_GRANTS_MISSING;

    return step->action == ACTION_FORCE && has_majority ? "a majority needs no force" : NULL;
}

static void
judge_warnings(struct sim_node *n, const struct picture *p)
{
    json_t *findings = findings_seen_here(p);

    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *f = json_array_get(findings, i);

        if (finding_facts(f) != NULL &&
            (get_text(finding_facts(f), "what")[0] == 0 || get_text(f, "do")[0] == 0)) {
            sim_violation(n->sim, n, "the warning %s says nothing", get_text(f, "id"));
        }
    }
    json_decref(findings);
}

static void
judge_advice(struct sim_node *n)
{
    static struct picture p;
    static struct advice advice;
    static struct api_view view;

    view = (struct api_view){.core = &n->core, .now = n->core.now, .wall_ms = n->core.wall_ms};
    picture_make(&p, &view);
    judge_warnings(n, &p);
    core_advise(&p, false, &advice);
    if (p.leader == NULL && p.standby_leader == NULL && advice.n_steps == 0) {
        sim_violation(n->sim, n, "sees no primary, and has no advice");
    }
    for (const struct advice_step *s = advice.steps; s < advice.steps + advice.n_steps; s++) {
        if (why_impossible(&p, &advice, s) != NULL) {
            sim_violation(
                n->sim, n, "advises \"%s\", but %s", s->text, why_impossible(&p, &advice, s));
        }
    }
}

void
words_after_step(struct sim_node *n)
{
    struct sim *sim = n->sim;
    struct candidate list[HA_MEMBER_SLOTS];

    if (sim->n_steps % EVERY_STEPS == 0) {
        struct readiness r;

        judge_advice(n);
        core_readiness(&n->core, &r);
        if (r.is_lossless && is_judged(n)) {
            note_promise(n, "the first line of the status");
        }
    }
    if (sim->n_steps % (sim->live_node < 0 ? EVERY_STEPS_IN_DOUBT : EVERY_STEPS) == 0 &&
        is_judged(n)) {
        judge_loss(n, candidate_best(&n->core, list, candidates_list(&n->core, list)));
    }
}

/* What a plan would have said of this appointment. */
void
words_on_appoint(struct sim_node *governor, const struct command *command)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(&governor->core, list);
    const struct candidate *to = candidate_find(list, n, command->appoint.holder);

    if (is_judged(governor)) {
        judge_loss(governor, to != NULL && to->unfit == NULL ? to : NULL);
    }
}

/* Only an operator's force ends a promise. */
void
words_on_state(struct sim_node *n, const struct state *s)
{
    struct sim *sim = n->sim;
    struct sim_commits *c = &sim->commits;
    const struct member *m = state_member(s, s->holder);

    if (!s->is_opened || s->reign <= c->opened_reign || m == NULL) {
        return;
    }
    const struct sim_node *holder = sim_node_at(sim, m->address);

    c->opened_reign = s->reign;
    if (c->accepted_reign < c->promised_reign && !c->has_bad_storage && s->site.changes == 0 &&
        holder->pg.sysid == s->sysid && holder->pg.data == PG_DATA_PRIMARY &&
        commits_lacks(holder, c->promised)) {
        sim_violation(
            sim, holder, "S2: opens a reign without a commit, against %s", c->promised_by);
    }
    c->promised.lsn = 0;
}
