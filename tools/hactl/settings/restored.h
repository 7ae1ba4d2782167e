/*
 * restored.h - ends the wait of a restored cluster for its access rules.
 */
#ifndef HA_TOOLS_HACTL_RESTORED_H
#define HA_TOOLS_HACTL_RESTORED_H

#include "tools/hactl/common/change.h"

/* Call it after a command has replaced all rules. Does nothing in any other cluster. */
enum exit_status restored_confirm_rules(struct change *ch);

#endif
