/*
 * stop_turn.h - members that are told to stop take turns, because Swarm may replace several tasks
 * at once. Nothing here is needed for safety: two that stop together cost an outage and no commit.
 */
#ifndef HA_CORE_STOP_TURN_H
#define HA_CORE_STOP_TURN_H

#include "agent/core/view/view.h"

/* Why the cluster cannot spare this member now, or NULL: it can, or waiting would not help. */
const char *stop_turn_obstacle(const struct core *core);

#endif
