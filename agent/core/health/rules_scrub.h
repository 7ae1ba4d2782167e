/*
 * rules_scrub.h - when a member reads its data through: by the schedule, on request, or to heal.
 *
 * Each member says in its status how much it needs a scrub. The holder, which alone hears every
 * member, gives the turn to one at a time.
 */
#ifndef HA_CORE_RULES_SCRUB_H
#define HA_CORE_RULES_SCRUB_H

#include "agent/core/view/view.h"

void scrub_step(struct core *core, struct effect_list *fx);

/* REQUEST_SCRUB, REQUEST_SCRUB_CANCEL or REQUEST_SCRUB_ORPHANS. */
void scrub_on_request(struct core *core, struct effect_list *fx, const struct event *event);

#endif
