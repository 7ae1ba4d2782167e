/*
 * rules_state_disk.h - the disk of the state directory fills.
 *
 * An agent that cannot write Raft's log ends, and its PostgreSQL with it. This warns before that,
 * and decides nothing: the member's rule, its health and its fitness stay what they are.
 */
#ifndef HA_CORE_RULES_STATE_DISK_H
#define HA_CORE_RULES_STATE_DISK_H

#include "agent/core/view/view.h"

/* Takes EVENT_STATE_DISK, and logs when space becomes low and when it is back. */
void state_disk_on_space(struct core *core, struct effect_list *fx, const struct event *event);

#endif
