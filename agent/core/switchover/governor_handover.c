#include "agent/core/switchover/governor_handover.h"

#include <string.h>

#include "agent/core/failover/loss.h"
#include "agent/core/health/rules_room.h"
#include "agent/core/replication/rules_slots.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "base/require.h"
#include "store/state/voters.h"

#define RETURN_MS 120000 /* the text of RULE_AWAITS_SLOTS has it too */

/* False while an earlier proposal is under way. */
static bool
hand_over(struct core *core, struct effect_list *fx, uint64_t to, const char *address)
{
    struct command c = {.type = COMMAND_HANDOVER};

    REQUIRE(to == 0 || (core->state.is_opened && core->state.handover == 0),
            "a switchover begins under an opened reign, one at a time");
    c.handover.reign = core->state.reign;
    c.handover.to = to;
    if (!effect_propose(core, fx, &c)) {
        return false;
    }
    if (to != 0) {
        governor_explain(core, fx, RULE_SWITCHOVER_BEGINS, address);
    } else {
        governor_explain(core, fx, RULE_SWITCHOVER_CANCELED, address);
    }
    return true;
}

/* In a rolling update the others were started a moment ago. The successor would have no lease until
 * their quiet time is over, so the primary serves on until then. */
static bool
is_too_quiet(const struct core *core, const struct candidate *list, size_t n)
{
    unsigned n_here = 0;
    unsigned n_quiet = 0;

    for (size_t i = 0; i < n; i++) {
        n_here += list[i].is_fresh;
        n_quiet += list[i].is_fresh && list[i].status->is_quiet;
    }
    return n_quiet != 0 && n_here - n_quiet < core_majority(core);
}

/* Nobody reads hactl's words at a scheduled switchover, or at one for a stop. */
static void
log_loss(const struct core *core, struct effect_list *fx, const struct candidate *to)
{
    struct loss loss;

    loss_judge(core, to, true, &loss);
    if (loss.text[0] != 0) {
        effect_log(fx, LOG_LEVEL_WARN, 0, "at_risk", "this switchover loses %s", loss.text);
    }
}

static void
begin(struct core *core,
      struct effect_list *fx,
      const struct candidate *list,
      size_t n,
      const struct candidate *to)
{
    if (is_too_quiet(core, list, n)) {
        governor_explain(
            core, fx, RULE_SWITCHOVER_WAITS, to->member->address, "members have just restarted");
    } else if (hand_over(core, fx, to->member->id, to->member->address)) {
        log_loss(core, fx, to);
    }
}

/* Each one that is called off may have stopped the primary, so the pause doubles. A new
 * declaration, and a holder that has to leave, wait for the first pause only. */
static bool
is_too_soon(const struct core *core, bool is_urgent)
{
    const struct governor *g = &core->governor;
    const bool is_again = !is_urgent && g->n_handovers_off > 1 &&
                          g->off_reign == core->state.reign &&
                          g->off_generation == core->state.generation;
    const int64_t more = is_again ? (INT64_C(1) << (g->n_handovers_off - 1)) - 1 : 0;

    return !mono_reached(core->now, mono_add(g->handover_after, more * HANDOVER_PAUSE_MS));
}

/* The first of those with clearly more room than a holder whose disk is low; NULL if none has. */
static const struct candidate *
first_with_room(const struct core *core,
                const struct candidate *list,
                size_t n,
                const struct candidate *holder)
{
    struct candidate roomy[HA_MEMBER_SLOTS];

    if (!holder->is_fresh || holder->status->health != HEALTH_DISK_LOW) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        roomy[i] = list[i];
        if (list[i].unfit == NULL &&
            !room_is_clearly_more(core, list[i].status, holder->status->disk_free)) {
            roomy[i].unfit = "it does not have more free disk space than the primary";
        }
    }
    const struct candidate *first = candidate_first(core, roomy, n, OCCASION_SWITCHOVER);

    return first != NULL ? &list[first - roomy] : NULL;
}

/* The successor of a holder that leaves; NULL while no switchover can begin. */
static const struct candidate *
successor_of(const struct core *core,
             const struct candidate *list,
             size_t n,
             const struct candidate *holder)
{
    const struct candidate *to = first_with_room(core, list, n, holder);

    to = to != NULL ? to : candidate_first(core, list, n, OCCASION_SWITCHOVER);
    return to != NULL && candidate_why_not_close(core, holder, to) == NULL ? to : NULL;
}

/* The holder wants to step down, because its agent is stopping or its server is sick. Nothing is
 * lost by a switchover, so `declared` allows it too. */
static void
relieve(struct core *core,
        struct effect_list *fx,
        const struct candidate *list,
        size_t n,
        const struct candidate *holder)
{
    const struct candidate *to = successor_of(core, list, n, holder);

    if (core->state.handover != 0 || is_too_soon(core, true)) {
        return;
    }
    if (to == NULL || core->state.is_paused || !core->state.is_opened) {
        governor_explain(core,
                         fx,
                         RULE_NO_SUCCESSOR,
                         holder->member->address,
                         core->state.is_paused ? "the cluster is paused"
                                               : "no standby is both eligible and caught up");
        return;
    }
    begin(core, fx, list, n, to);
}

/* The holder is to be removed, and gives way to any member that stays: but for the declared primary
 * where only that one may be, or while it is newly declared and may still come. */
static bool
gives_way(const struct core *core, const struct candidate *holder, const struct candidate *d)
{
    const struct state *s = &core->state;

    return !holder->is_listed && s->declaration.failover == FAILOVER_AUTO &&
           (s->generation == s->acted_generation || candidate_is_long_gone(core, d));
}

/* Nobody has asked for the return of the declared primary, so it must cost no slot. A member's
 * changed environment is a new declaration too, but no word of a person. */
static const char *
why_slots_wait(const struct core *core, const struct candidate *holder, const struct candidate *to)
{
    const struct state *s = &core->state;
    const bool is_asked =
        s->generation != s->acted_generation && state_member_at(s, s->declared_by) == NULL;

    return is_asked || !holder->is_listed || slots_count_lost(holder->status, to->status) == 0
               ? NULL
               : "it does not have a usable copy of a replication slot yet";
}

/* The holder lives. Is it the one that is wanted? */
void
governor_keep_or_hand_over(struct core *core,
                           struct effect_list *fx,
                           const struct candidate *list,
                           size_t n)
{
    const struct state *s = &core->state;
    const struct candidate *d = candidate_declared(core, list, n);
    const struct candidate *holder = candidate_find(list, n, s->holder);
    const struct candidate *to = d;

    REQUIRE(s->reign != 0 && !s->is_vacant, "only a reign that is held is handed over");
    if (holder != NULL && holder->is_fresh && holder->status->is_leaving) {
        relieve(core, fx, list, n, holder);
        return;
    }
    if (d == NULL && state_member_at(s, s->declaration.primary) != NULL) {
        governor_explain(core,
                         fx,
                         RULE_SWITCHOVER_WAITS,
                         s->declaration.primary,
                         "it is not a voting member yet");
        return;
    }
    if (d == NULL || holder == NULL) {
        governor_explain(core, fx, RULE_NOT_A_MEMBER);
        return;
    }
    if (s->handover != 0) {
        to = candidate_find(list, n, s->handover);
        if (to != d && !(to != NULL && to->is_listed && gives_way(core, holder, d))) {
            (void)hand_over(core, fx, 0, d->member->address);
        }
        return;
    }
    if (d == holder) {
        governor_explain(core, fx, RULE_DECLARED_IS_PRIMARY, d->member->address);
        return;
    }
    if (gives_way(core, holder, d)) {
        to = successor_of(core, list, n, holder);
        to = to != NULL && to->is_listed ? to : d;
    } else if (s->declaration.failover == FAILOVER_AUTO && s->generation == s->acted_generation) {
        governor_explain(core, fx, RULE_OTHER_IS_PRIMARY, holder->member->address);
        return;
    } else if (core->config.on_return == ON_RETURN_NEVER && holder->is_listed &&
               s->generation == s->acted_generation) {
        governor_explain(core, fx, RULE_NO_RETURN, holder->member->address);
        return;
    }
    if (is_too_soon(core, false)) {
        if (holder->is_fresh && holder->status->rule == RULE_SWITCHOVER_PUT_OFF) {
            governor_explain(core,
                             fx,
                             RULE_SWITCHOVER_WAITS,
                             to->member->address,
                             "a transaction did not finish within HA_PAUSE_MS");
        }
        return; /* one was called off a moment ago */
    }
    const char *obstacle = s->is_paused        ? "the cluster is paused"
                           : !s->is_opened     ? "the current primary has not finished starting"
                           : to->unfit != NULL ? to->unfit
                                               : candidate_why_not_close(core, holder, to);

    obstacle = obstacle != NULL ? obstacle : why_slots_wait(core, holder, to);
    if (obstacle == NULL && candidate_delaying_commits(core, list, n, to, false) != NULL) {
        obstacle = "commits would have to wait for a standby to finish replaying WAL";
    }
    if (obstacle != NULL) {
        governor_explain(core, fx, RULE_SWITCHOVER_WAITS, to->member->address, obstacle);
        return;
    }
    begin(core, fx, list, n, to);
}

/* Without a majority of its own, the successor could not take over after the wait. */
static bool
can_wait(const struct core *core, const struct candidate *list, size_t n)
{
    unsigned n_staying = 0;

    for (size_t i = 0; i < n; i++) {
        n_staying +=
            list[i].is_fresh && member_votes(list[i].member) && !list[i].status->is_stopping;
    }
    return n_staying >= core_majority(core);
}

/* A logical slot cannot follow the role, and is not safe behind a successor's vacuum. So a primary
 * that would get the role back anyway has the time of a reboot to resume it with its slots. */
bool
governor_awaits_return(const struct core *core, const struct candidate *list, size_t n)
{
    const struct state *s = &core->state;
    const struct candidate *d = candidate_declared(core, list, n);
    const struct candidate *to = candidate_find(list, n, s->handover);
    struct loss loss;

    if (!s->is_vacant || to == NULL || d == NULL || d->member->id != s->holder ||
        s->declaration.failover != FAILOVER_DECLARED || core->config.on_return == ON_RETURN_NEVER ||
        state_is_demoting(s) || mono_sub(core->now, core->vacant_seen_at) >= RETURN_MS ||
        !can_wait(core, list, n)) {
        return false;
    }
    loss_judge(core, to, true, &loss);
    return loss.slots[0] != 0;
}

/* A release is final, so the holder's last status counts however old it is. */
bool
governor_take_vacancy(struct core *core,
                      struct effect_list *fx,
                      const struct candidate *list,
                      size_t n)
{
    const struct state *s = &core->state;
    const struct peer_view *holder = core_peer(core, s->holder);
    const struct candidate *to;
    struct command c = {.type = COMMAND_VACATE, .vacate.why = "the primary needs a newer version"};

    if (s->is_vacant || s->is_paused || !s->is_opened || holder == NULL ||
        holder->status.id != s->holder || holder->status.reign != s->reign ||
        holder->status.vacated_lsn == 0) {
        return false;
    }
    to = candidate_first_past(core, list, n, holder->status.vacated_lsn);
    if (to == NULL) {
        return false;
    }
    if (s->handover == 0) {
        (void)hand_over(core, fx, to->member->id, to->member->address);
        return true;
    }
    c.vacate.reign = s->reign;
    c.vacate.holder = s->holder;
    c.vacate.final_lsn = holder->status.vacated_lsn;
    (void)effect_propose(core, fx, &c);
    return true;
}
