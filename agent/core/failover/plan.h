/*
 * plan.h - what would come of a request: the governor judges a copy of what is.
 *
 * Nothing leaves the copy. Between two judgements the standbys of the copy do what the governor
 * waits for: they stop streaming from a lost primary, and fetch the WAL that the successor lacks.
 * Where more is needed, a member that is away or a standby that catches up, the plan says so and
 * ends.
 *
 * Clock:  core->now; no time passes.
 * Memory: plain data; about 110 KB of stack.
 * Errors: HA_ENOTLEADER where this member does not judge, HA_EREFUSED where the cluster would
 *         refuse the request.
 */
#ifndef HA_CORE_PLAN_H
#define HA_CORE_PLAN_H

#include "agent/core/failover/loss.h"
#include "agent/core/io/rule_limits.h"

#define PLAN_STEPS_MAX 24
#define PLAN_TEXT_MAX RULE_TEXT_MAX

enum plan_kind {
    PLAN_NOTHING = 0, /* it is so already */
    PLAN_DECLARATION, /* the declaration changes, the primary does not */
    PLAN_SWITCHOVER,
    PLAN_FAILOVER, /* there is no primary: one is appointed */
    PLAN_WAITS,    /* neither, before something else changes */
    PLAN_KIND_COUNT,
};

struct plan_step {
    uint16_t rule; /* of the governor; 0 = what follows from its decision */
    char text[PLAN_TEXT_MAX];
};

struct plan {
    uint8_t kind;                 /* enum plan_kind */
    char from[HA_ADDRESS_MAX];    /* who is the primary; "" = nobody */
    char primary[HA_ADDRESS_MAX]; /* who is declared after the request */
    uint64_t successor;           /* PLAN_FAILOVER: who is appointed */
    uint32_t n_steps;
    struct plan_step steps[PLAN_STEPS_MAX];
    struct plan_step waits; /* PLAN_WAITS: the rule that does, and what for */
    const char *outage;     /* of writes */
    char risk[LOSS_WORDS_MAX];
};

/* `request` is an EVENT_REQUEST to declare, to pause or to resume. */
int core_plan(const struct core *core, const struct event *request, struct plan *out) HA_MUST_CHECK;

/* What would come of the loss of the holder's node under that policy (FAILOVER_*):
 * PLAN_FAILOVER or PLAN_WAITS. Any member can ask: it judges as if it led Raft. The reign is open,
 * the cluster not paused, and a majority would be left. */
void core_plan_loss(const struct core *core, uint8_t failover, struct plan *out);

#endif
