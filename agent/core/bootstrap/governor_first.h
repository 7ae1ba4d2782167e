/*
 * governor_first.h - the first reign: whose data the cluster is founded on.
 */
#ifndef HA_CORE_GOVERNOR_FIRST_H
#define HA_CORE_GOVERNOR_FIRST_H

#include "agent/core/replication/candidate.h"

/* No holder's data came on record yet: nobody streams them, and no other rule finds a candidate. */
bool governor_is_first_due(const struct core *core, const struct candidate *list, size_t n);

/* Whom to appoint; or NULL, and it has said what it waits for. */
const struct candidate *governor_choose_first(struct core *core,
                                              struct effect_list *fx,
                                              const struct candidate *list,
                                              size_t n);

#endif
