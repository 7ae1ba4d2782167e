/*
 * rules_ending.h - a PostgreSQL that was killed and does not end.
 */
#ifndef HA_CORE_RULES_ENDING_H
#define HA_CORE_RULES_ENDING_H

#include "agent/core/view/view.h"

void rules_ending(struct core *core, struct effect_list *fx);

/* True while PostgreSQL was killed and does not end: nothing else is to be done. */
bool ending_step(struct core *core, struct effect_list *fx);

/* Nothing ran here for a while: the time that its end may take begins again. */
void ending_excuse(struct core *core);

#endif
