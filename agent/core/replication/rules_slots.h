/*
 * rules_slots.h - which members' replication slots PostgreSQL keeps.
 */
#ifndef HA_CORE_RULES_SLOTS_H
#define HA_CORE_RULES_SLOTS_H

#include "agent/core/view/view.h"

/* Which members' slots PostgreSQL keeps: rules_slots.c. */
void slots_step(struct core *core, struct effect_list *fx);

/* Of the holder: the least WAL that a reader with a slot has; 0 while that of one is not known. */
uint64_t slots_of_readers_lsn(const struct core *core);

/* How many slots a switchover would lose that a later one could keep; PG_SLOTS_UNCHECKED if the
 * standby cannot tell yet. */
unsigned slots_count_lost(const struct status *primary, const struct status *standby);

#endif
