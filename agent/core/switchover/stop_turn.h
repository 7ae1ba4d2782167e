/*
 * stop_turn.h - members that are told to stop take turns, because Swarm may replace several tasks
 * at once. When all voters are told to stop, the cluster shuts down, and the primary stops first.
 */
#ifndef HA_CORE_STOP_TURN_H
#define HA_CORE_STOP_TURN_H

#include "agent/core/view/view.h"

struct stop_turn {
    const char *obstacle;  /* why this member must wait, or NULL */
    bool leads_shutdown;   /* the primary stops without asking for a successor */
    bool follows_shutdown; /* this member waits for the primary's end, and must not succeed it */
};

struct stop_turn stop_turn_decide(const struct core *core);

#endif
