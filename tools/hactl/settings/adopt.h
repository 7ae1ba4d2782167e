/*
 * adopt.h - `hactl settings adopt`: what ALTER SYSTEM has set on a node becomes declared.
 */
#ifndef HA_TOOLS_HACTL_ADOPT_H
#define HA_TOOLS_HACTL_ADOPT_H

#include "tools/hactl/common/change.h"

/* The words after the first are the names to adopt; all of them where there is none. */
enum exit_status adopt_run(struct change *ch);

/* After `settings set NAME=VALUE...`: warns of each node that has its own value of a NAME. */
void adopt_warn_of_overrides(struct change *ch);

#endif
