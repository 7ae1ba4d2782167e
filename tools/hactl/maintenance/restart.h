/*
 * restart.h - `hactl restart`: some members, or with --pending all that need it, in a safe order.
 */
#ifndef HA_TOOLS_HACTL_RESTART_H
#define HA_TOOLS_HACTL_RESTART_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_restart(struct context *context);

#endif
