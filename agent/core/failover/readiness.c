#include "agent/core/failover/readiness.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/core/failover/loss.h"
#include "agent/core/failover/plan.h"
#include "agent/core/io/rules.h"
#include "agent/core/replication/candidate.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/tags.h"
#include "base/command_name.h"
#include "base/quote.h"
#include "base/require.h"
#include "store/state/sync.h"

struct cluster {
    const struct core *core;
    struct candidate list[HA_MEMBER_SLOTS];
    size_t n;
    const struct candidate *holder;
};

static void say(struct readiness *out, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

static void
say(struct readiness *out, const char *fmt, ...)
{
    const size_t len = strlen(out->text);
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(out->text + len, sizeof out->text - len, named_format(fmt), args);
    va_end(args);
}

static const char *
name_of(const struct candidate *c)
{
    return c->member->name[0] != 0 ? c->member->name : c->member->address;
}

static bool
is_serving(const struct cluster *cl)
{
    const struct state *s = &cl->core->state;
    const struct candidate *h = cl->holder;

    return s->is_opened && !s->is_vacant && h != NULL && h->is_fresh &&
           h->status->reign == s->reign && h->status->lease_left_ms > 0 &&
           core_suits_holder(cl->core, &h->status->pg);
}

/* A member that Raft has not taken in yet, or that cannot write down a promise, elects nobody. */
static bool
votes(const struct core *core, const struct candidate *c)
{
    for (uint32_t i = 0; c->is_fresh && i < core->raft.n_servers; i++) {
        if (core->raft.servers[i].id == c->member->id) {
            return core->raft.servers[i].is_voter && c->status->rule != RULE_STATE_DISK_FAILS;
        }
    }
    return false;
}

/* Those of Raft that vote, or are to. */
static size_t
count_servers(const struct core *core)
{
    size_t n = 0;

    for (uint32_t i = 0; i < core->raft.n_servers; i++) {
        const struct member *m = state_member(&core->state, core->raft.servers[i].id);

        n += core->raft.servers[i].is_voter || m == NULL || m->kind != MEMBER_READER;
    }
    return n;
}

/* What keeps any governor from choosing, or NULL. */
static const char *
why_no_election(const struct cluster *cl)
{
    const struct state *s = &cl->core->state;
    unsigned n_left = 0;

    if (core_self(cl->core) == NULL || !is_serving(cl)) {
        return "there is no primary";
    }
    if (cl->holder->status->pg.rejects_clients) {
        return "the primary rejects all clients (rule 620)";
    }
    if (s->is_paused) {
        return named_text("the cluster is paused (to continue, run `hactl resume`)");
    }
    if (s->handover != 0) {
        return "a switchover is in progress";
    }
    if (cl->n <= core_majority(cl->core)) {
        return "a failover needs three members, one of which may be a witness";
    }
    for (size_t i = 0; i < cl->n; i++) {
        n_left += &cl->list[i] != cl->holder && votes(cl->core, &cl->list[i]);
    }
    if (n_left < core_majority(cl->core)) {
        return "if the primary failed, the remaining members would not be a majority";
    }
    if (s->settled_generation != s->members_generation || count_servers(cl->core) != cl->n) {
        return "members are being added or removed";
    }
    return NULL;
}

static bool
is_guaranteed(const struct cluster *cl)
{
    const uint8_t phase = cl->holder->status->sync;
    struct loss loss;

    loss_judge(cl->core, NULL, false, &loss);
    return loss.commits != LOSS_NEWEST && phase != SYNC_PHASE_NONE && phase != SYNC_PHASE_WAITING;
}

static bool
makes_trials(const struct candidate *c)
{
    return c->is_fresh && c->status->pg.run == PG_RUN_UP && c->status->pg.trial.is_made;
}

/* No new replication connection from `from` to the standby `to` has succeeded recently. */
static bool
has_not_reached(const struct cluster *cl, const struct candidate *from, const struct candidate *to)
{
    return from != to && makes_trials(from) && to->unfit == NULL &&
           status_accepts_trials(to->status) &&
           (from->status->pg.trial.reached & sync_bit(&cl->core->state, to->member->id)) == 0;
}

static bool
could_follow(const struct candidate *c, const struct candidate *to)
{
    return c != to && c->is_fresh && !c->status->is_nosync &&
           candidate_why_held_up(&c->status->pg) == NULL;
}

/* No member has reached `to`, or too few of the standbys that would have to confirm its commits. */
static bool
is_out_of_reach(const struct cluster *cl, const struct candidate *to)
{
    const struct state *s = &cl->core->state;
    bool is_reached = false;
    bool is_missed = false;
    bool is_missed_by_follower = false;
    unsigned n_followers = 0;

    for (const struct candidate *c = cl->list; c < cl->list + cl->n; c++) {
        if (has_not_reached(cl, c, to)) {
            is_missed = true;
            is_missed_by_follower |= could_follow(c, to);
        } else {
            is_reached |= c != to && makes_trials(c);
            n_followers += could_follow(c, to);
        }
    }
    return (is_missed && !is_reached) ||
           (is_missed_by_follower && !state_is_following(s) && sync_needs_standby(s) &&
            n_followers < sync_count_wanted(s));
}

/* Why the governor's choice would not end well, or NULL. A few bytes of WAL decide between the fit
 * standbys, so each of them must replay. */
static const char *
why_not_well(const struct cluster *cl, const struct candidate *to)
{
    const struct state *s = &cl->core->state;
    unsigned n_followers = 0;

    for (size_t i = 0; i < cl->n; i++) {
        const struct candidate *c = &cl->list[i];

        if (c->unfit == NULL && c->status->pg.replay != PG_REPLAY_RUNS) {
            return "a standby that could be promoted is not replaying WAL";
        }
        if (c->unfit == NULL && c->status->health > HEALTH_WELL) {
            return "a standby that could be promoted is unhealthy";
        }
        n_followers += could_follow(c, to);
    }
    if (damage_is_known(&to->status->pg)) {
        return "the best standby has damaged data";
    }
    if (to->lack == LACK_OWN) {
        return "the best standby is missing something that the database needs";
    }
    if (!to->status->pg.is_streaming) {
        return "the best standby is not replicating";
    }
    for (size_t i = 0; i < cl->n; i++) {
        if (is_out_of_reach(cl, &cl->list[i])) {
            return "after a failover, other members might not be able to replicate";
        }
    }
    if (state_is_following(s)) {
        return NULL; /* nobody commits here */
    }
    if (s->declaration.sync != SYNC_OFF && !is_guaranteed(cl)) {
        return named_text(
            "the standbys might lack commits, although HA_SYNC is set (see `hactl guarantee`)");
    }
    if (sync_needs_standby(s) && n_followers < sync_count_wanted(s)) {
        return "after a failover, too few standbys would be left to confirm commits";
    }
    if (candidate_delaying_commits(cl->core, cl->list, cl->n, to, false) != NULL) {
        return "after a failover, commits would wait for a standby to finish replaying WAL";
    }
    return NULL;
}

/* Each member that is not as it should be, in its own words where it has some. */
static void
say_causes(const struct cluster *cl, struct readiness *out)
{
    for (size_t i = 0; i < cl->n; i++) {
        const struct candidate *c = &cl->list[i];
        const bool is_standby = c != cl->holder && c->member->kind == MEMBER_DATABASE;

        if (!c->is_fresh) {
            say(out, "; %s does not respond", name_of(c));
        } else if (is_standby && c->status->delay_ms == 0 &&
                   candidate_why_held_up(&c->status->pg) != NULL) {
            say(out, "; %s: %s (rule %u)", name_of(c), c->status->why, c->status->rule);
        } else if (is_standby && c->unfit != NULL) {
            say(out, "; %s: %s", name_of(c), c->unfit);
        } else if (is_standby && c->status->health > HEALTH_WELL) {
            say(out, "; %s: %s", name_of(c), health_words(c->status->health));
        } else if (is_standby && c->lack == LACK_OWN) {
            say(out, "; %s is missing %s", name_of(c), c->status->pg.lacks);
        } else if (is_standby && candidate_backlog(&c->status->pg) != 0) {
            say(out,
                "; %s still has %llu MB of WAL to replay",
                name_of(c),
                (unsigned long long)(candidate_backlog(&c->status->pg) >> 20));
        }
    }
}

static void
say_unreached(const struct cluster *cl, struct readiness *out)
{
    for (const struct candidate *to = cl->list; to < cl->list + cl->n; to++) {
        if (is_out_of_reach(cl, to)) {
            say(out, "; new replication connections to %s have not succeeded", name_of(to));
        }
    }
}

static void
say_ready(const struct cluster *cl, const struct candidate *to, struct readiness *out)
{
    struct loss loss;

    REQUIRE(to->unfit == NULL, "only a fit standby is named as the successor");
    out->is_ready = true;
    out->successor = to->member->id;
    out->is_lossless = is_guaranteed(cl);
    say(out,
        out->needs_operator ? "if the %s fails, run `hactl switchover` to promote %s"
                            : "if the %s fails, %s takes over automatically",
        state_is_following(&cl->core->state) ? "standby leader" : "primary",
        name_of(to));
    if (candidate_backlog(&to->status->pg) != 0) {
        say(out,
            " (after replaying %llu MB of WAL)",
            (unsigned long long)(candidate_backlog(&to->status->pg) >> 20));
    }
    if (state_is_following(&cl->core->state)) {
        return;
    }
    loss_judge(cl->core, to, false, &loss);
    out->lost_bytes = loss.bytes;
    if (!out->is_lossless) {
        say(out,
            "; the newest writes could be lost (currently %llu bytes)",
            (unsigned long long)out->lost_bytes);
    } else {
        say(out, loss.text[0] == 0 ? " without data loss" : " without losing commits");
    }
    if (loss.slots[0] != 0) {
        say(out, "; a failover would lose the logical replication slots %s", loss.slots);
    }
    if (loss.has_unlogged_rows) {
        say(out, "; a failover would lose " LOSS_UNLOGGED);
    }
}

/* Its lease lives, so nobody takes over unless it gives way. True if that was said. */
static bool
say_sick_primary(const struct cluster *cl, struct readiness *out)
{
    const struct candidate *h = cl->holder;
    const struct candidate *to = candidate_first(cl->core, cl->list, cl->n, OCCASION_FAILOVER);

    if (!is_serving(cl) || !health_bars_writes(h->status->health)) {
        return false;
    }
    say(out, "the primary is unhealthy (%s)", health_words(h->status->health));
    if (h->status->health == HEALTH_HUNG) {
        say(out, "; to restart it, run: hactl restart %s", quote_shell(name_of(h)).text);
    }
    if (to != NULL && to->is_listed && !cl->core->state.is_paused) {
        say(out,
            "; to move the primary to another member, run: hactl switchover %s",
            quote_shell(name_of(to)).text);
    }
    return true;
}

void
core_readiness(const struct core *core, struct readiness *out)
{
    struct cluster cl = {.core = core};
    const struct candidate *to = NULL;
    const char *why;
    struct plan plan;

    memset(out, 0, sizeof *out);
    cl.n = candidates_list(core, cl.list);
    cl.holder = candidate_find(cl.list, cl.n, core->state.holder);
    if (say_sick_primary(&cl, out)) {
        return;
    }
    why = why_no_election(&cl);
    if (why == NULL) {
        core_plan_loss(core, core->state.declaration.failover, &plan);
        out->needs_operator =
            plan.kind != PLAN_FAILOVER && core->state.declaration.failover == FAILOVER_DECLARED;
        if (out->needs_operator) { /* who would declare the one that `auto` chooses */
            core_plan_loss(core, FAILOVER_AUTO, &plan);
        }
        to = candidate_find(cl.list, cl.n, plan.successor);
        why = to == NULL ? plan.waits.text : why_not_well(&cl, to);
    }
    if (why == NULL) {
        say_ready(&cl, to, out);
        return;
    }
    say(out, "%s", why);
    say_causes(&cl, out);
    say_unreached(&cl, out);
}
