#include "agent/core/switchover/rules_hold.h"

#include <string.h>

#include "agent/core/view/effects.h"

static struct pooler *
find(struct core *core, const char *name)
{
    for (uint32_t i = 0; i < core->hold.n_poolers; i++) {
        if (strcmp(core->hold.poolers[i].name, name) == 0) {
            return &core->hold.poolers[i];
        }
    }
    return NULL;
}

void
hold_on_word(struct core *core, struct effect_list *fx, const struct pooler_word *word)
{
    struct hold *h = &core->hold;
    struct pooler *p = find(core, word->name);

    if (p == NULL && word->says == POOLER_HERE && h->n_poolers < POOLERS_MAX) {
        p = &h->poolers[h->n_poolers++];
        *p = (struct pooler){.says = POOLER_HERE, .takes_notice = word->takes_notice};
        memcpy(p->name, word->name, sizeof p->name);
        effect_log(fx, LOG_LEVEL_DEBUG, 0, "pooler", "the gateway %s is here", p->name);
    }
    if (p == NULL) {
        return;
    }
    p->is_silent = false;
    if (word->says == POOLER_GONE) {
        effect_log(fx, LOG_LEVEL_DEBUG, 0, "pooler", "the gateway %s is gone", p->name);
        *p = h->poolers[--h->n_poolers];
    } else if (h->id != 0 && word->hold_id == h->id && word->says > p->says) {
        p->says = word->says; /* its two answers may overtake each other */
    }
}

static bool
serves(const struct core *core)
{
    return core_has_lease(core) && core->state.is_opened && core->pg.run == PG_RUN_UP &&
           !core->pg.is_in_recovery && !core->server.is_killing &&
           core->server.op != PG_OP_STOP_FAST && !core->sync.is_closed;
}

/* It is to report to an election, or to take over. */
static bool
is_wanted(const struct core *core)
{
    return core->is_watched || core_is_holder(core);
}

bool
hold_is_in_the_way(const struct core *core)
{
    return core->hold.id != 0 && core->hold.is_drain && is_wanted(core);
}

static bool
serves_readers(const struct core *core)
{
    return !is_wanted(core) && core->pg.run == PG_RUN_UP && core->pg.is_in_recovery &&
           !core->server.is_killing && core->server.op != PG_OP_STOP_FAST;
}

/* Differs from that of other holders and of earlier lives, and is exact as a number of JSON. */
static uint64_t
next_id(const struct core *core)
{
    return (core->state.reign & 0xfffff) << 32 | (core->durable.boots & 0xffff) << 16 |
           (core->hold.n_asked % 0xffff + 1);
}

static void
forget_answers(struct hold *h)
{
    for (uint32_t i = 0; i < h->n_poolers; i++) {
        h->poolers[i].says = POOLER_HERE;
    }
}

static void
ask(struct core *core, struct effect_list *fx, bool is_notice)
{
    struct hold *h = &core->hold;

    forget_answers(h);
    h->id = next_id(core);
    h->since = core->now;
    h->until = mono_add(core->now, (int64_t)core->config.pause_ms + HOLD_WORK_MS);
    h->is_notice = is_notice;
    h->n_asked++;
    h->n_begun += !is_notice;
    if (h->is_drain) {
        core_explain(core, fx, RULE_READERS_MOVE);
    } else if (is_notice) {
        core_explain(core, fx, RULE_AWAITS_CALM);
    } else {
        core_explain(core, fx, RULE_GATEWAYS_HOLD);
    }
}

void
hold_begin(struct core *core, struct effect_list *fx)
{
    struct hold *h = &core->hold;
    bool is_notice_taken = false;

    if (h->id != 0 || h->n_poolers == 0 || core->config.pause_ms == 0 ||
        !(serves(core) || serves_readers(core))) {
        return;
    }
    for (uint32_t i = 0; i < h->n_poolers; i++) {
        is_notice_taken |= h->poolers[i].takes_notice;
    }
    h->reign = core->state.reign;
    h->is_judged = false;
    h->is_drain = core->pg.is_in_recovery;
    ask(core, fx, is_notice_taken && !h->is_drain);
}

static bool
is_asked(const struct hold *h, const struct pooler *p)
{
    return !h->is_notice || p->takes_notice;
}

static bool
is_anybody_awaited(const struct core *core)
{
    const int64_t for_ms = mono_sub(core->now, core->hold.since);

    for (uint32_t i = 0; i < core->hold.n_poolers && for_ms < core->config.pause_ms; i++) {
        const struct pooler *p = &core->hold.poolers[i];

        if (is_asked(&core->hold, p) && p->says <= POOLER_BUSY && !p->is_silent) {
            return true;
        }
    }
    return false;
}

/* One that says nothing counts as gone: else a frozen gateway would forbid every switchover. */
enum hold_verdict
hold_judge(struct core *core, struct effect_list *fx, bool may_call_off)
{
    struct hold *h = &core->hold;
    const struct pooler *busy = NULL;
    const struct pooler *silent = NULL;

    if (h->id == 0 || h->is_judged || hold_is_in_the_way(core)) {
        return HOLD_GO;
    }
    if (is_anybody_awaited(core)) {
        return HOLD_WAIT;
    }
    for (struct pooler *p = h->poolers; p < h->poolers + h->n_poolers; p++) {
        p->is_silent = is_asked(h, p) ? p->says == POOLER_HERE : p->is_silent;
        silent = p->is_silent ? p : silent;
        busy = p->says == POOLER_BUSY || p->says == POOLER_OVERDUE ? p : busy;
    }
    if (h->is_notice && !(busy != NULL && may_call_off)) {
        ask(core, fx, false);
        if (is_anybody_awaited(core)) {
            return HOLD_WAIT;
        }
    }
    if (silent != NULL) {
        effect_log_rule(fx, "hold_unanswered", RULE_GATEWAY_IS_SILENT, silent->name);
    }
    if (busy != NULL && may_call_off) {
        memcpy(h->busy, busy->name, sizeof h->busy);
        h->n_called_off++;
        return HOLD_CALL_OFF;
    }
    if (busy != NULL) {
        effect_log_rule(fx, "hold_forced", RULE_TRANSACTIONS_ENDED, busy->name);
    }
    h->n_forced += busy != NULL || silent != NULL;
    h->is_judged = true;
    return HOLD_GO;
}

static bool
is_over(const struct core *core)
{
    const bool is_needed = core->handover.machine.state >= HANDOVER_QUIET ||
                           core->restart.machine.state >= RESTART_QUIET ||
                           core->stop.machine.state >= STOP_QUIET;

    if (core->hold.is_drain || core->hold.is_notice) {
        return !is_needed;
    }
    if (core->state.reign != core->hold.reign) {
        return core->state.is_opened;
    }
    return !is_needed && serves(core);
}

void
rules_hold(struct core *core, struct effect_list *fx)
{
    struct hold *h = &core->hold;

    if (h->id == 0 || !(is_over(core) || mono_reached(core->now, h->until))) {
        return;
    }
    h->id = 0;
    forget_answers(h);
    if (h->is_drain || h->is_notice) {
        return;
    }
    h->last_ms = (uint64_t)mono_sub(core->now, h->since);
    effect_log(fx,
               is_over(core) ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
               0,
               "hold_ended",
               "the gateways paused connections for %llu ms%s",
               (unsigned long long)h->last_ms,
               is_over(core) ? "" : "; the pause timed out before a primary was available");
}
