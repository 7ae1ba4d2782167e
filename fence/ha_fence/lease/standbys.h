/*
 * standbys.h - have the standbys that the lease page names confirmed a commit?
 */
#ifndef HA_FENCE_STANDBYS_H
#define HA_FENCE_STANDBYS_H

#include <stdbool.h>

#include "fence/lease_view.h"

/* True if as many of them as the page demands have flushed WAL up to the LSN `end`. Waits some
 * seconds for one that says so, and is not past the fork yet. Never raises an error. */
bool fence_standbys_have(const struct lease_layout *page, uint64_t end);

/* The standby of the slot with that index has replayed a record of this primary's timeline, so its
 * WAL has no gap at the fork. `replayed` is what the standby reports now, or 0. */
bool fence_standby_is_past_fork(int slot, uint64_t replayed);

/* When a WAL sender begins. Reads the timeline's history file. */
void fence_standbys_find_fork(void);

#endif
