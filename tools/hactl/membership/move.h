/*
 * move.h - hactl members move: the machines have other addresses.
 */
#ifndef HA_TOOLS_HACTL_MOVE_H
#define HA_TOOLS_HACTL_MOVE_H

#include "tools/hactl/common/hactl.h"

enum exit_status members_move(struct context *c);

#endif
