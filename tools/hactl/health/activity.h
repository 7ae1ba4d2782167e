/*
 * activity.h - collects GET /hawser/activity from all members, for hactl activity and hactl ui.
 */
#ifndef HA_TOOLS_HACTL_ACTIVITY_H
#define HA_TOOLS_HACTL_ACTIVITY_H

#include "tools/hactl/common/client.h"

/* Returns {"servers"} with the primary first, to be released. An agent without a usable answer is
 * a server with an "error". `status` has the agents' answers to /hawser/status. `name` is the
 * only database or role that is wanted, or "". */
json_t *
activity_collect(const struct agents *agents, const struct answers *status, const char *name);

#endif
