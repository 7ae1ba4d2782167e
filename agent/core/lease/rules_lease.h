/*
 * rules_lease.h - promises and lease, where they meet messages, disk and clock.
 */
#ifndef HA_CORE_RULES_LEASE_H
#define HA_CORE_RULES_LEASE_H

#include "agent/core/view/view.h"

void rules_lease(struct core *core, struct effect_list *fx);

void lease_on_request(struct core *core,
                      struct effect_list *fx,
                      const char *from,
                      const struct lease_request *request);

void lease_on_grant(struct core *core, const char *from, const struct lease_grant *grant);

/* When the holder's next question is due; false when it asks none. */
bool lease_asks_at(const struct core *core, struct mono *at);

void lease_on_release(struct core *core, const char *from, const struct release *release);
void lease_on_death(struct core *core, struct effect_list *fx, const struct death_seal *seal);

/* The disk or the log has news, for which a request may have waited. */
void lease_answer_waiting(struct core *core, struct effect_list *fx);

/* This member leases nothing any more: the fence refuses writes from now on. */
void lease_revoke(struct core *core, struct effect_list *fx);

/* This member's own promise to itself ends, as the others' do when they hear of the release. */
void lease_release_own(struct core *core, const struct release *release);

#endif
