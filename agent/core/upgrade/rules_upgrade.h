/*
 * rules_upgrade.h - a major upgrade of PostgreSQL: what this member does, by the record in the log
 * and the stage on its disk. Decision 42
 */
#ifndef HA_CORE_RULES_UPGRADE_H
#define HA_CORE_RULES_UPGRADE_H

#include "agent/core/view/view.h"

void upgrade_on_facts(struct core *core, struct effect_list *fx, const struct upgrade_facts *facts);

/* Logs what the next state decides, before the core takes it. */
void upgrade_on_state(const struct core *core, struct effect_list *fx, const struct state *next);

/* REQUEST_UPGRADE: refused with a reason, or proposed. */
void upgrade_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* Of a database member. True while no other rule may start its server or touch its data. */
bool upgrade_step(struct core *core, struct effect_list *fx);

#endif
