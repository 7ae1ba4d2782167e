/*
 * diverged.h - hactl diverged: the commits that members have kept when their data were replaced.
 */
#ifndef HA_TOOLS_HACTL_DIVERGED_H
#define HA_TOOLS_HACTL_DIVERGED_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_diverged(struct context *c);

#endif
