/*
 * rules_holder.h - the holder: from appointment to open, and to its end.
 */
#ifndef HA_CORE_RULES_HOLDER_H
#define HA_CORE_RULES_HOLDER_H

#include "agent/core/view/view.h"

void holder_step(struct core *core, struct effect_list *fx);

/* While a start or a promotion runs. */
void holder_watch_operation(struct core *core, struct effect_list *fx);

/* Another reign has begun. */
void holder_on_reign(struct core *core);

/* Another member may and can take the reign from a server that cannot run. */
bool holder_may_give_up(const struct core *core);

/* Under a lease: ends a change of members, once it has had one under the new ones. */
void holder_settle(struct core *core, struct effect_list *fx);

#endif
