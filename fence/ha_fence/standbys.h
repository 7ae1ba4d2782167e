/*
 * standbys.h - have the standbys that the lease page names confirmed a commit?
 */
#ifndef HA_FENCE_STANDBYS_H
#define HA_FENCE_STANDBYS_H

#include <stdbool.h>

#include "fence/lease_view.h"

/* True if as many of them as the page demands have flushed WAL up to the LSN `end`. Never raises
 * an error. */
bool fence_standbys_have(const struct lease_layout *page, uint64_t end);

#endif
