#include "agent/core/failover/governor_timeline.h"

#include <string.h>

#include "agent/core/failover/gate.h"
#include "agent/core/failover/governor_sync.h"
#include "agent/core/failover/loss.h"
#include "agent/core/failover/rules_accept.h"
#include "agent/core/replication/max_lag.h"
#include "agent/core/replication/rejoin.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "base/require.h"
#include "store/state/voters.h"

#define PATIENCE_MS 10000 /* a task that is only restarted is back by then */

/* The member that answers and has the newest data, running or not, recorded or not. */
static const struct candidate *
newest_data(const struct core *core, const struct candidate *list, size_t n)
{
    const struct candidate *best = NULL;
    uint32_t newest = 0;

    for (size_t i = 0; i < n; i++) {
        const uint32_t t =
            list[i].is_fresh ? rejoin_timeline(&core->state, &list[i].status->pg) : 0;

        if (t != 0 && (t > newest || (t == newest && rejoin_lsn(&list[i].status->pg) >
                                                         rejoin_lsn(&best->status->pg)))) {
            best = &list[i];
            newest = t;
        }
    }
    return best;
}

/* Stopped data may have more WAL than their control file says, unless they were a
 * primary's. A standby that is frozen has replayed all that it has. */
static bool
shows_its_timeline(const struct core *core, const struct candidate *c)
{
    const struct pg_facts *pg = &c->status->pg;

    if (pg->run == PG_RUN_STOPPED) {
        return pg->data == PG_DATA_EMPTY || pg->data == PG_DATA_PRIMARY || pg->data == PG_DATA_TORN;
    }
    return candidate_is_frozen(core, c) && pg->replay == PG_REPLAY_RUNS;
}

/* The frozen standby with the most WAL, if no member that answers can be on a later timeline. */
static const struct candidate *
best_behind(const struct core *core, const struct candidate *list, size_t n, uint32_t timeline)
{
    const struct candidate *best = NULL;

    for (size_t i = 0; i < n; i++) {
        const struct candidate *c = &list[i];

        REQUIRE(c->unfit != NULL, "no timeline is given up while a standby on it can take over");
        if (c->is_fresh && c->member->kind == MEMBER_DATABASE && !shows_its_timeline(core, c)) {
            return NULL;
        }
        if (c->is_behind && c->status->pg.timeline == timeline &&
            (best == NULL || candidate_has_more(&c->status->pg, &best->status->pg))) {
            best = c;
        }
    }
    return best;
}

static bool
has_reader_on_newest(const struct core *core)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_all(core, all);

    for (const struct candidate *c = all; c < all + n; c++) {
        if (c->is_fresh && !member_votes(c->member) &&
            rejoin_timeline(&core->state, &c->status->pg) == core->state.timeline) {
            return true;
        }
    }
    return false;
}

/* Only the last holder may be missing, and only if no more is lost with it than in any failover. */
static bool
is_newest_gone(const struct core *core,
               const struct candidate *list,
               size_t n,
               const struct candidate *to)
{
    const struct state *s = &core->state;
    const uint64_t most = max_lag_or_default(core);
    const uint64_t shared = rejoin_shared_lsn(s, &to->status->pg);
    const struct reign_row *newest = state_timeline(s, s->timeline);

    for (size_t i = 0; i < n; i++) {
        const struct candidate *c = &list[i];

        if (c->is_fresh && newest != NULL &&
            strcmp(c->member->address, newest->holder_address) == 0) {
            return false; /* it is back without its data: perhaps its volume is only not mounted */
        }
        if (c->is_fresh || c->member->kind != MEMBER_DATABASE) {
            continue;
        }
        if (c->member->id != s->holder || c->status == NULL || c->status->reign != s->reign ||
            c->status->pg.run != PG_RUN_UP || c->status->pg.lsn > shared + most) {
            return false;
        }
    }
    return s->position.written_lsn <= shared + most && s->position.required_lsn == 0 &&
           !has_reader_on_newest(core);
}

/* A successor that never opened its reign may have met damaged WAL, and lack what it had confirmed.
 * Then only all the WAL up to the next fork is known to have those commits. */
static bool
may_lack_confirmed_wal(const struct state *s, const struct candidate *to)
{
    bool has_one_failed = false;

    for (const struct reign_row *row = s->history; row < s->history + s->n_history; row++) {
        if (row->timeline > to->status->pg.timeline) {
            return has_one_failed && to->status->pg.lsn < row->fork_lsn;
        }
        has_one_failed = row->timeline == 0 && (has_one_failed || row->holder != 0);
    }
    return false;
}

static bool
may_go_back(struct core *core,
            struct effect_list *fx,
            const struct candidate *list,
            size_t n,
            const struct candidate *to)
{
    const struct state *s = &core->state;
    const struct candidate *d = candidate_declared(core, list, n);
    const bool is_auto = s->declaration.failover == FAILOVER_AUTO;
    const bool has_declared =
        d != NULL && d->is_behind && d->status->pg.timeline == to->status->pg.timeline;
    const struct candidate *most;

    if ((!is_auto && !has_declared) || (s->sync_count != 0 && may_lack_confirmed_wal(s, to))) {
        governor_explain_member(core, fx, to, RULE_ONLY_OTHER_TIMELINE, to->member->address);
        return false;
    }
    /* A commit on a later timeline would be on one of those that were heard (INV-9). */
    if (s->sync_count != 0 && !governor_is_sure(core, fx, list, n, &most)) {
        return false;
    }
    const bool is_named = has_declared && gate_consent_for(core, d) != CONSENT_NONE;
    const struct gate_verdict verdict = gate_check(core, is_named ? d : to);

    if (verdict.rule == RULE_NONE &&
        (verdict.consent != CONSENT_POLICY || is_newest_gone(core, list, n, to))) {
        return true;
    }
    governor_explain_member(core, fx, to, RULE_ONLY_OTHER_TIMELINE, to->member->address);
    return false;
}

static void
go_back(struct core *core, struct effect_list *fx, const struct candidate *to)
{
    struct command c = {.type = COMMAND_ACCEPT};

    REQUIRE(to->status->pg.timeline < core->state.timeline, "INV-10: the governor only goes back");
    c.accept.reign = core->state.reign;
    c.accept.epoch = core->state.sync_epoch;
    c.accept.member = to->member->id;
    c.accept.wall_ms = core->wall_ms;
    c.accept.timeline = to->status->pg.timeline;
    c.accept.lineage = to->status->pg.lineage;
    c.accept.lost_bytes = loss_bytes(core, to);
    if (effect_propose(core, fx, &c)) {
        governor_explain(core,
                         fx,
                         RULE_GOING_BACK,
                         core->state.timeline,
                         c.accept.timeline,
                         to->member->address);
    }
}

/* Where no voter has usable data, a reader with the newest timeline is the way out. */
static void
explain_nobody_fit(struct core *core, struct effect_list *fx)
{
    struct candidate all[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_all(core, all);
    const struct candidate *best = candidate_first(core, all, n, OCCASION_READER);

    if (best != NULL && mono_sub(core->now, core->governor.freeze_at) >= PATIENCE_MS) {
        governor_explain_member(core, fx, best, RULE_ONLY_READER_FIT, best->member->address);
    } else {
        governor_explain(core, fx, RULE_NO_STANDBY_FIT);
    }
}

/* A member that never learns of the election counts as absent. */
static const struct candidate *
without_the_deaf(const struct core *core,
                 const struct candidate *all,
                 size_t n,
                 struct candidate out[HA_MEMBER_SLOTS])
{
    for (size_t i = 0; i < n; i++) {
        out[i] = all[i];
        if (candidate_misses_leader(core, &all[i])) {
            out[i].is_fresh = out[i].is_behind = false;
        }
    }
    return out;
}

void
governor_go_back(struct core *core, struct effect_list *fx, const struct candidate *all, size_t n)
{
    struct candidate room[HA_MEMBER_SLOTS];
    const struct candidate *list = without_the_deaf(core, all, n, room);
    const struct candidate *newest = newest_data(core, list, n);
    const uint32_t timeline =
        newest == NULL ? 0 : rejoin_timeline(&core->state, &newest->status->pg);
    const struct candidate *to = best_behind(core, list, n, timeline);

    REQUIRE(core->governor.freeze_reign == core->state.reign,
            "INV-9: the standbys freeze before a timeline is given up");
    /* `hactl accept` refuses a member whose tags keep it from taking over, so none is named. */
    if (newest == NULL || mono_sub(core->now, core->governor.freeze_at) < PATIENCE_MS ||
        (to == NULL && newest->status->is_nofailover) ||
        (timeline == core->state.timeline && newest->status->pg.lineage == core->state.lineage)) {
        explain_nobody_fit(core, fx);
    } else if (to == NULL) {
        governor_explain_member(
            core, fx, newest, RULE_ONLY_OTHER_TIMELINE, newest->member->address);
        if (newest->member->id == core->durable.id) {
            accept_after_force(core, fx);
        }
    } else if (may_go_back(core, fx, list, n, to)) {
        go_back(core, fx, to);
    }
}
