/*
 * settings_restart.h - whether a change of PostgreSQL's settings waits for a restart.
 */
#ifndef HA_TOOLS_HACTL_SETTINGS_RESTART_H
#define HA_TOOLS_HACTL_SETTINGS_RESTART_H

#include "tools/hactl/common/change.h"

/* For the answer to a change: waits a moment for the servers to read it, and names the changed
 * settings that they take only at a restart. */
void settings_restart_tell(const struct change *ch, const json_t *answer);

#endif
