/*
 * rules_sick.h - a sick PostgreSQL: said, and acted upon where the policy allows it.
 */
#ifndef HA_CORE_RULES_SICK_H
#define HA_CORE_RULES_SICK_H

#include "agent/core/view/view.h"

void rules_health(struct core *core, struct effect_list *fx);

/* True while the holder's PostgreSQL is sick: said, and acted upon where policy allows. */
bool sick_holder_step(struct core *core, struct effect_list *fx);

/* True when a standby is stopped, because a restart cures it and loses nothing. */
bool sick_standby_step(struct core *core, struct effect_list *fx);

/* Gives PostgreSQL the room that was kept, if its disk is low. */
void sick_release_ballast(struct core *core, struct effect_list *fx);

/* No process of PostgreSQL is left. */
void sick_on_stopped(struct core *core);

/* It ends while it ran: whether its disk was low decides about the ballast later. */
void sick_on_end(struct core *core);

/* It does not ask to be relieved any more. */
void sick_stay(struct core *core);

#endif
