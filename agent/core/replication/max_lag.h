/*
 * max_lag.h - HA_MAX_LAG: how far behind a standby may be when it takes over.
 */
#ifndef HA_CORE_MAX_LAG_H
#define HA_CORE_MAX_LAG_H

#include "agent/core/replication/candidate.h"

/* How far the newest recorded timeline is known to reach: by the log, by the holder's last status,
 * or by what a dead primary has left on its disk. 0 = not known. */
uint64_t max_lag_written_lsn(const struct core *core);

/* In bytes, for decisions that need a limit even where HA_MAX_LAG sets none. */
uint64_t max_lag_or_default(const struct core *core);

/* Notes the primary's position, which outlasts that primary's next status. */
void max_lag_watch(struct core *core);

/* The highest position that a member has heard from the primary of the newest reign, or 0. The
 * members in `without` (bit i = members[i]) do not count. */
uint64_t max_lag_heard_lsn(const struct core *core, uint64_t without);

#endif
