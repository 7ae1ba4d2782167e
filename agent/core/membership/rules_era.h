/*
 * rules_era.h - who is believed that an operator went on without this member.
 */
#ifndef HA_CORE_RULES_ERA_H
#define HA_CORE_RULES_ERA_H

#include "agent/core/view/view.h"

/* A status of this cluster and of another era. */
void era_on_status(struct core *core,
                   struct effect_list *fx,
                   const struct event *event,
                   const struct status *status);

void era_on_answer(struct core *core,
                   struct effect_list *fx,
                   const char *from,
                   const struct probe_answer *answer);

#endif
