/*
 * rules_hold.h - gateways hold their clients while the primary is stopped by plan.
 *
 * A switchover, a restart and the agent's stop each begin a hold and wait for its verdict. None of
 * them ends it: rules_hold() does, from what is the case, so no way out of theirs can forget it.
 * A notice comes first, during which long transactions can end while nobody waits for them.
 * Before a standby is stopped so, the same exchange is a drain: its readers go elsewhere.
 * Safety does not depend on any of this. Decision 21
 */
#ifndef HA_CORE_RULES_HOLD_H
#define HA_CORE_RULES_HOLD_H

#include "agent/core/view/view.h"

/* For the row of a state that waits for a verdict, which comes before. */
#define HOLD_VERDICT_MS (2 * PAUSE_MS_MAX + 1000)

enum hold_verdict {
    HOLD_WAIT = 0,
    HOLD_GO,       /* PostgreSQL may be stopped */
    HOLD_CALL_OFF, /* a transaction still runs, at core->hold.busy */
};

void hold_on_word(struct core *core, struct effect_list *fx, const struct pooler_word *word);

/* Asks the gateways to hold, or to drain a standby; unless they are asked already, none is here, or
 * nobody is served. */
void hold_begin(struct core *core, struct effect_list *fx);

/* True for a drain that would keep this standby from an election or a promotion. */
bool hold_is_in_the_way(const struct core *core);

/* HOLD_GO at once without a hold, or if it is in the way. HOLD_CALL_OFF only if `may_call_off`. */
enum hold_verdict hold_judge(struct core *core, struct effect_list *fx, bool may_call_off);

/* Ends the hold when a primary serves again, here or elsewhere; a drain when the stop is
 * over; and both when their time is over. */
void rules_hold(struct core *core, struct effect_list *fx);

#endif
