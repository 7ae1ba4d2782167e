/*
 * switchover.h - hactl switchover, which is also patronictl's `failover --candidate`.
 */
#ifndef HA_TOOLS_HACTL_SWITCHOVER_H
#define HA_TOOLS_HACTL_SWITCHOVER_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_switchover(struct context *c);

struct change;

#endif
