/*
 * rules_heal.h - a damaged standby is rebuilt without an operator (HA_HEAL).
 *
 * The source is the holder, after a scrub that it has passed since the damage was found. So where
 * all members are damaged, nothing is replaced. The rebuild itself is that of rules_rebuild.h.
 */
#ifndef HA_CORE_RULES_HEAL_H
#define HA_CORE_RULES_HEAL_H

#include "agent/core/view/view.h"

void heal_step(struct core *core, struct effect_list *fx);

/* REQUEST_ACCEPT_DAMAGE. */
void heal_on_accept(struct core *core, struct effect_list *fx, uint64_t token);

#endif
