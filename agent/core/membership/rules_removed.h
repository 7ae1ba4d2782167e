/*
 * rules_removed.h - a member that was removed while it was away.
 */
#ifndef HA_CORE_RULES_REMOVED_H
#define HA_CORE_RULES_REMOVED_H

#include "agent/core/view/view.h"

void rules_removed(struct core *core, struct effect_list *fx);

/* Its id goes; what it promised, opened and released stays. */
void removed_forget(struct core *core);

#endif
