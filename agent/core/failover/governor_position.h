/*
 * governor_position.h - how much a successor may lack of what no member here can give it (S2).
 */
#ifndef HA_CORE_GOVERNOR_POSITION_H
#define HA_CORE_GOVERNOR_POSITION_H

#include "agent/core/replication/candidate.h"

/* An operator has accepted the data of `to`, or has forced it to go on: nothing is waited for. */
bool governor_is_accepted(const struct core *core, const struct candidate *to);

/* True, and said, when the policy does not give up what `to` lacks. */
bool governor_is_short(struct core *core, struct effect_list *fx, const struct candidate *to);

/* Up to where the WAL of `to` is known to consist of whole records; 0 where nobody is promoted. */
uint64_t governor_whole_lsn(const struct core *core, const struct candidate *to);

#endif
