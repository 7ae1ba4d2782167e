/*
 * unreachable.h - a primary from which no standby gets WAL, although some try.
 *
 * The canary cannot show a closed port, because it does not use the network. The standbys do.
 *
 * Pure.
 */
#ifndef HA_CORE_UNREACHABLE_H
#define HA_CORE_UNREACHABLE_H

#include <stdbool.h>

#include "agent/core/view/view.h"

/* Looks at the standbys. True if this primary has been unreachable for HA_SICK_MS. */
bool unreachable_judge(struct core *core);

/* Of the standbys that try in vain, the best one that can take over without a loss; or NULL. Only
 * the one at `address` counts, unless that is NULL. */
const struct status *unreachable_find_heir(const struct core *core, const char *address);

#endif
