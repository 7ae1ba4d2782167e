/*
 * expel.h - the verbs that shut a member out, and let its address in again.
 */
#ifndef HA_TOOLS_HACTL_EXPEL_H
#define HA_TOOLS_HACTL_EXPEL_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_expel(struct context *context);
enum exit_status verb_readmit(struct context *context);

#endif
