/*
 * governor.h - the duty of a ready Raft leader: found, keep the members, appoint.
 */
#ifndef HA_CORE_GOVERNOR_H
#define HA_CORE_GOVERNOR_H

#include "agent/core/view/view.h"

void governor_step(struct core *core, struct effect_list *fx);

/* The part of it that chooses a successor, when the holder is lost and the cluster not paused. */
void governor_fail_over(struct core *core, struct effect_list *fx);

/* A planned switchover was called off: the next one waits for a while. */
void governor_on_handover_off(struct core *core);

#endif
