/*
 * rules_stored.h - a standby that replays after its start reads where its WAL ends. After a power
 * cut the primary needs that position for its own start, and so replays at the same time.
 */
#ifndef HA_CORE_RULES_STORED_H
#define HA_CORE_RULES_STORED_H

#include "agent/core/view/view.h"

void stored_watch(struct core *core, struct effect_list *fx);

/* Before mile_on_result(), which ends the job. */
void stored_on_result(struct core *core, const struct mile_result *result);

#endif
