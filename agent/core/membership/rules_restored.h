/*
 * rules_restored.h - a member whose state directory was put back to an earlier copy.
 */
#ifndef HA_CORE_RULES_RESTORED_H
#define HA_CORE_RULES_RESTORED_H

#include "agent/core/view/view.h"

void rules_restored(struct core *core, struct effect_list *fx);

#endif
