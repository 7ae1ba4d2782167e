/*
 * rebuilds.h - whose data may be replaced at the same time.
 */
#ifndef HA_STORE_REBUILDS_H
#define HA_STORE_REBUILDS_H

#include "store/state/state.h"

/*
 * True when that member's data may be replaced now: a majority of the copies must be left alone, or
 * no other is being replaced. Whose data are on record as replaced already goes on. Voters and
 * readers are counted apart. A rewind that commits wait for does not wait for base backups.
 */
bool state_may_rebuild(const struct state *state, uint64_t id, uint8_t rung);

#endif
