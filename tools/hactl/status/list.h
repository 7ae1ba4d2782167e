/*
 * list.h - hactl list, and hactl history with --format: the tables of patronictl 4.1.
 */
#ifndef HA_TOOLS_HACTL_LIST_H
#define HA_TOOLS_HACTL_LIST_H

#include "tools/hactl/common/hactl.h"

enum exit_status list_history(struct context *c);

#endif
