/*
 * governor_level.h - the governor raises the level of what members write to each other.
 */
#ifndef HA_CORE_GOVERNOR_LEVEL_H
#define HA_CORE_GOVERNOR_LEVEL_H

#include "agent/core/view/view.h"

/*
 * Proposes the highest level that every member speaks, when all of them have been here with it for
 * HA_LEVEL_PAUSE_MS: from then on no earlier version can take part (docs/internals/versions.md). An
 * operator may hold that back, or have it at once.
 */
void governor_level(struct core *core, struct effect_list *fx);

/* The highest level that all members speak by the log; 0 while one is not on record. */
uint8_t core_common_level(const struct core *core);

#endif
