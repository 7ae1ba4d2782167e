/*
 * rules_stop.h - the agent was told to end.
 */
#ifndef HA_CORE_RULES_STOP_H
#define HA_CORE_RULES_STOP_H

#include "agent/core/view/view.h"

extern const struct machine_table STOP_MACHINE;

/*
 * Shutdown was requested (status 0); a second request at most ends the wait for its turn. Or this
 * member cannot follow the log any more: a holder then gives its reign up without being told who
 * takes it over, and the agent exits with that status.
 */
void stop_begin(struct core *core, struct effect_list *fx, uint8_t status, bool takes_turn);

/* Lets the stop begin once the cluster can spare this member. */
void stop_await_turn(struct core *core, struct effect_list *fx);

void stop_step(struct core *core, struct effect_list *fx);

#endif
