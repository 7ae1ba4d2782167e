/*
 * max_lag.h - HA_MAX_LAG: how far behind a standby may be when it takes over.
 */
#ifndef HA_CORE_MAX_LAG_H
#define HA_CORE_MAX_LAG_H

#include "agent/core/candidate.h"

/* The bytes that `best` lacks of what the old primary (or NULL) last reported, or has left on its
 * disk, if they are more than HA_MAX_LAG; else 0. */
uint64_t max_lag_exceeded_by(const struct core *core,
                             const struct candidate *best,
                             const struct candidate *old);

/* In bytes, for decisions that need a limit even where HA_MAX_LAG sets none. */
uint64_t max_lag_or_default(const struct core *core);

#endif
