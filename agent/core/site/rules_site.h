/*
 * rules_site.h - the holder of a cluster that follows another one, or is to; an operator's
 * promotion and demotion. docs/internals/protocol.md, section 8.
 */
#ifndef HA_CORE_RULES_SITE_H
#define HA_CORE_RULES_SITE_H

#include "agent/core/view/view.h"

void site_on_facts(struct core *core, const struct site_facts *facts);

/* REQUEST_DEMOTE, REQUEST_PROMOTE */
void site_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* In each step of a database member: has the other site asked, and records its timelines. */
void site_watch(struct core *core, struct effect_list *fx);

/* The holder of a reign that may write, while no operation runs. True if it is not to serve. */
bool site_ends_reign(struct core *core, struct effect_list *fx);

/* The standby leader, while no operation runs or a switchover is under way. */
void site_leader_step(struct core *core, struct effect_list *fx);

#endif
