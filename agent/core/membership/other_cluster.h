/*
 * other_cluster.h - an agent that speaks to this member, and belongs to another cluster.
 *
 * Nothing that such an agent says is used. It is only reported, because two clusters at the
 * addresses of one mean that clients may write to the wrong data.
 */
#ifndef HA_CORE_OTHER_CLUSTER_H
#define HA_CORE_OTHER_CLUSTER_H

#include "agent/core/view/view.h"

/* For every message, before its sender is judged: founders at one address get the same id. */
void other_cluster_on_message(struct core *core, struct effect_list *fx, const struct event *event);

/* The agent at that address has named another cluster a moment ago. */
bool other_cluster_is_at(const struct core *core, const struct peer_view *peer);

#endif
