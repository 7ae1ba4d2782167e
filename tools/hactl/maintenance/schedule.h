/*
 * schedule.h - what --at and hactl flush send, and how the status shows it
 * (docs/guide/failover.md).
 */
#ifndef HA_TOOLS_HACTL_SCHEDULE_H
#define HA_TOOLS_HACTL_SCHEDULE_H

#include "tools/hactl/common/selection.h"

/* Both ask first, and report what came of it. `from` and `to` are addresses, or "". */
enum exit_status schedule_switchover(struct change *ch, const char *from, const char *to);
enum exit_status
schedule_restarts(struct change *ch, const struct selection *members, json_t *conditions);

#endif
