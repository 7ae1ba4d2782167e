/*
 * governor_timeline.h - a failover in which no standby is on the newest timeline.
 * Decision 13
 */
#ifndef HA_CORE_GOVERNOR_TIMELINE_H
#define HA_CORE_GOVERNOR_TIMELINE_H

#include "agent/core/replication/candidate.h"

/* None of the `n` candidates is fit, and the standbys were asked to freeze. Goes back to an older
 * timeline where the policy allows that, or says what an operator can do. */
void
governor_go_back(struct core *core, struct effect_list *fx, const struct candidate *all, size_t n);

#endif
