/*
 * governor_leader.h - which voter should lead Raft. docs/internals/protocol.md, section 4.
 */
#ifndef HA_CORE_GOVERNOR_LEADER_H
#define HA_CORE_GOVERNOR_LEADER_H

#include "agent/core/view/view.h"

/* On Raft's leader: passes the leadership on, if another voter is better placed. */
void governor_leader_step(struct core *core, struct effect_list *fx);

/* False for a leader that was removed, and leads only until another one does. */
bool governor_leader_votes(const struct core *core);

#endif
