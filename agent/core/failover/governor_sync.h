/*
 * governor_sync.h - a failover where commits were synchronous: is every write known?
 */
#ifndef HA_CORE_GOVERNOR_SYNC_H
#define HA_CORE_GOVERNOR_SYNC_H

#include "agent/core/replication/candidate.h"

/* Counts in an election: its PostgreSQL has disconnected from the old primary, and its disk says so
 * where it must. */
bool candidate_is_frozen(const struct core *core, const struct candidate *c);

/* A failover where commits were synchronous: governor_sync.c. True when it can go on: `most` is who
 * has every acknowledged write. */
bool governor_is_sure(struct core *core,
                      struct effect_list *fx,
                      const struct candidate *list,
                      size_t n,
                      const struct candidate **most);

/* An election can do without this member: others that answer know of all commits. */
bool governor_needs_no_word(const struct core *core);

#endif
