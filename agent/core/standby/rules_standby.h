/*
 * rules_standby.h - everybody who does not hold the reign follows the holder.
 */
#ifndef HA_CORE_RULES_STANDBY_H
#define HA_CORE_RULES_STANDBY_H

#include "agent/core/view/view.h"

void standby_step(struct core *core, struct effect_list *fx);

/* In every step, also during an operation. */
void standby_watch_start(struct core *core, struct effect_list *fx);

/* Before they become core->pg. */
void standby_on_facts(struct core *core, const struct pg_facts *facts);

/* No process of PostgreSQL is left: it follows nobody, and has promised nothing. */
void standby_on_stopped(struct core *core);

#endif
