/*
 * rules_fence.h - PostgreSQL runs as a primary only under a lease in hand (INV-1).
 */
#ifndef HA_CORE_RULES_FENCE_H
#define HA_CORE_RULES_FENCE_H

#include "agent/core/view/view.h"

void rules_fence(struct core *core, struct effect_list *fx);

#endif
