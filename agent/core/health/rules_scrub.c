#include "agent/core/health/rules_scrub.h"

#include <string.h>

#include "agent/core/replication/candidate.h"
#include "agent/core/replication/sound.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/effects.h"
#include "base/text.h"
#include "store/state/upgrade.h"

#define DAY_S 86400
#define REST_MS 2000 /* a standby that waits for this scrub has heard of its end by then */
#define REST_AFTER_FAILURE_MS 600000
#define CANCEL_MS (DAY_S * 1000)

/* ---- the need ---- */

static bool
is_scheduled(const struct core *core)
{
    const uint64_t every_s = core->config.scrub_every_s;
    const uint64_t now_s = core->wall_ms / 1000;
    const uint64_t since_s = core->pg.scrub.since_s;
    /* A pass that a wrong clock has dated into the future must not hold up all later scrubs. */
    const bool is_misdated = core->pg.scrub.passed_s > now_s + DAY_S;
    const bool is_old = since_s != 0 && now_s >= since_s + every_s;

    return every_s != 0 && mono_reached(core->now, core->scrub.canceled_until) &&
           (is_old || is_misdated || core->pg.scrub.is_owed);
}

static bool
is_awaited_as_source(const struct core *core)
{
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (p->status.heal == HEAL_AWAITS_SOURCE && peer_is_fresh(core, p)) {
            return core_is_holder(core);
        }
    }
    return false;
}

static enum scrub_need
need_of(const struct core *core)
{
    const bool is_rested = mono_reached(core->now, core->scrub.rests_until);

    if (damage_is_known(&core->pg)) {
        return SCRUB_NEED_NONE;
    }
    if (is_rested && (sound_keeps_old(core) || is_awaited_as_source(core))) {
        return SCRUB_NEED_HEALING;
    }
    if (core->scrub.is_asked) {
        return SCRUB_NEED_OPERATOR;
    }
    return is_rested && is_scheduled(core) ? SCRUB_NEED_SCHEDULE : SCRUB_NEED_NONE;
}

static void
note_end(struct core *core)
{
    const struct scrub_facts *facts = &core->pg.scrub;
    struct scrub *s = &core->scrub;

    if (facts->n_ended != s->n_ended) {
        s->n_ended = facts->n_ended;
        s->is_asked = false;
        s->rests_until =
            mono_add(core->now, facts->failure[0] != 0 ? REST_AFTER_FAILURE_MS : REST_MS);
    }
    s->is_asked = s->is_asked && !damage_is_known(&core->pg);
}

/* ---- the turn ---- */

/* Only files of the cluster's present history can be compared with those of another member. */
static bool
is_ready(const struct core *core, const struct status *st)
{
    const struct state *s = &core->state;

    return st->pg.run == PG_RUN_UP && !st->pg.lacks_snapshot && st->pg.sysid == s->sysid &&
           st->pg.timeline == s->timeline && (st->pg.is_streaming || st->id == s->holder) &&
           !health_bars_writes(st->health);
}

/* Of two with the same need, one that has begun goes on. The holder comes last: a standby's scrub
 * writes out that standby's buffers, and so makes its files a better reference. */
static unsigned
claim_of(const struct core *core, const struct status *st)
{
    const bool has_begun = st->is_scrubbing || st->id == core->scrub.turn;

    if (st->scrub_need == SCRUB_NEED_NONE || !is_ready(core, st)) {
        return 0;
    }
    return 4U * st->scrub_need + 2U * has_begun + (st->id != core->state.holder);
}

/* The turn is nobody's until the member that had it has stopped. */
static uint64_t
next_turn(const struct core *core)
{
    const struct state *s = &core->state;
    const struct status *best = &core->status;
    unsigned n_scrubbing = best->is_scrubbing;

    if (!core_is_holder(core) || !s->is_opened || s->handover != 0 || upgrade_is_live(s)) {
        return 0;
    }
    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (p->status.scrub_need != SCRUB_NEED_NONE && peer_is_fresh(core, p)) {
            n_scrubbing += p->status.is_scrubbing;
            best = claim_of(core, &p->status) > claim_of(core, best) ? &p->status : best;
        }
    }
    return claim_of(core, best) != 0 && n_scrubbing == best->is_scrubbing ? best->id : 0;
}

static bool
has_turn(const struct core *core)
{
    if (core_is_holder(core)) {
        return core->scrub.turn == core->durable.id;
    }
    const struct peer_view *holder = core_peer(core, core->state.holder);

    return peer_is_fresh(core, holder) && holder->status.scrub_turn == core->durable.id;
}

/* ---- the wish ---- */

/* The holder is compared with a standby that keeps up. A damaged standby serves if there is no
 * other, because only its valid pages count. */
static const char *
reference_of(const struct core *core)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list_all(core, list);
    const struct candidate *holder = candidate_find(list, n, core->state.holder);
    const struct candidate *best = NULL;

    if (!core_is_holder(core)) {
        return holder == NULL ? "" : holder->member->address;
    }
    for (const struct candidate *c = list; c < list + n; c++) {
        if (c != holder && candidate_can_send(core, c) && c->status->delay_ms == 0 &&
            candidate_why_held_up(&c->status->pg) == NULL &&
            (best == NULL || damage_is_known(&best->status->pg))) {
            best = c;
        }
    }
    return best == NULL ? "" : best->member->address;
}

/* A source must be compared: the damaged standby may have the only copy of its lost pages. */
static void
order(const struct core *core, struct scrub_wish *wish)
{
    const bool may_run = has_turn(core) && is_ready(core, &core->status);
    const char *reference = may_run ? reference_of(core) : "";
    const bool lacks_reference = reference[0] == 0 && is_awaited_as_source(core);

    wish->order = may_run && !lacks_reference ? SCRUB_RUN : SCRUB_WAIT;
    (void)text_copy(wish->reference, sizeof wish->reference, reference);
}

static bool
owes_checkpoint(const struct core *core)
{
    const struct peer_view *p = core->scrub.turn == 0 ? NULL : core_peer(core, core->scrub.turn);
    /* No fresh peer is NULL. NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
    return peer_is_fresh(core, p) && p->status.pg.scrub.awaits_checkpoint;
}

static bool
is_same_wish(const struct scrub_wish *a, const struct scrub_wish *b)
{
    return a->order == b->order && a->removes_orphans == b->removes_orphans &&
           a->makes_checkpoint == b->makes_checkpoint && a->keeps_data == b->keeps_data &&
           strcmp(a->reference, b->reference) == 0;
}

void
scrub_step(struct core *core, struct effect_list *fx)
{
    struct scrub *s = &core->scrub;
    struct scrub_wish wish = {.keeps_data = sound_guards_data(core)};

    note_end(core);
    s->need = (uint8_t)need_of(core);
    s->turn = next_turn(core);
    wish.removes_orphans = s->is_asked && s->removes_orphans;
    wish.makes_checkpoint = owes_checkpoint(core);
    if (s->need != SCRUB_NEED_NONE) {
        order(core, &wish);
    }
    if (!is_same_wish(&wish, &s->told)) {
        s->told = wish;
        effect_push(fx, EFFECT_PG_SCRUB)->pg_scrub = wish;
    }
}

void
scrub_on_request(struct core *core, struct effect_list *fx, const struct event *event)
{
    struct scrub *s = &core->scrub;
    struct err err = {.text = "done"};

    if (core->config.kind != MEMBER_DATABASE) {
        (void)reason_refuse(&err,
                            REASON_NO_DATABASE,
                            "this member is a witness, which has no database, so there is nothing "
                            "to check for corruption");
    } else if (core_self(core) == NULL) {
        (void)reason_refuse(&err,
                            REASON_NO_CLUSTER,
                            "this agent has not joined a cluster yet, so it cannot check its data; "
                            "try again when it has joined");
    } else {
        s->is_asked = event->request.type != REQUEST_SCRUB_CANCEL;
        s->removes_orphans = event->request.type == REQUEST_SCRUB_ORPHANS;
        s->canceled_until = mono_add(core->now, s->is_asked ? 0 : CANCEL_MS);
    }
    effect_reply(fx, event->request.token, &err);
}
