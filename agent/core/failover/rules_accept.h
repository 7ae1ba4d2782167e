/*
 * rules_accept.h - `hactl accept`: an operator makes this member's data the cluster's, although the
 * log knows of newer ones. Decision 13
 */
#ifndef HA_CORE_RULES_ACCEPT_H
#define HA_CORE_RULES_ACCEPT_H

#include "agent/core/view/view.h"

/* Without `is_forced` the request is refused with what would be lost. */
void accept_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* The survivor of a forced failover accepts its own data, so that no second command is needed. */
void accept_after_force(struct core *core, struct effect_list *fx);

#endif
