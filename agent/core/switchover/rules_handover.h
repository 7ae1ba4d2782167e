/*
 * rules_handover.h - the planned switchover, as its old primary lives it.
 */
#ifndef HA_CORE_RULES_HANDOVER_H
#define HA_CORE_RULES_HANDOVER_H

#include "agent/core/view/view.h"

extern const struct machine_table HANDOVER_MACHINE;

void handover_step(struct core *core, struct effect_list *fx);

/* The log names a successor, and the handover to it was not called off here. */
bool handover_is_asked(const struct core *core);

/* Of a holder that serves: begins what the log asks for, and takes back what was called off. */
void handover_follow_log(struct core *core, struct effect_list *fx);

void handover_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc);

/* None is under way any more, whatever it had reached. */
void handover_end(struct core *core, struct effect_list *fx);

#endif
