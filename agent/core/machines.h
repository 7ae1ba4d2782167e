/*
 * machines.h - all state machines of the core, and the one place where their times end.
 */
#ifndef HA_CORE_MACHINES_H
#define HA_CORE_MACHINES_H

#include "agent/core/view/view.h"

#define MACHINES_COUNT 8

extern const struct machine_table *const MACHINES[MACHINES_COUNT];

/* Every machine whose state has lasted for as long as its row allows goes on to the next one. */
void rules_machines(struct core *core, struct effect_list *fx);

/* This agent did not run for so long: no state's time went by. */
void machines_excuse(struct core *core, int64_t ms);

#endif
