/*
 * replicator.h - the replication role runs no SQL but what copying a server needs.
 */
#ifndef HA_FENCE_REPLICATOR_H
#define HA_FENCE_REPLICATOR_H

#include <stdbool.h>

/* This session has logged in as that role. */
bool fence_is_replicator(void);

void fence_init_replicator(void);

#endif
