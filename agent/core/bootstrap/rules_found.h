/*
 * rules_found.h - founding a cluster, or joining one.
 */
#ifndef HA_CORE_RULES_FOUND_H
#define HA_CORE_RULES_FOUND_H

#include "agent/core/view/view.h"

void rules_found(struct core *core, struct effect_list *fx);

void found_on_probe(struct core *core,
                    struct effect_list *fx,
                    const char *from,
                    const struct probe *probe);

/* REQUEST_CREATE. */
void found_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* As what the disk says that this member is; by force alone, when it is recovering. */
void found_start_raft(struct core *core, struct effect_list *fx);

/* "What do you know of me?"; to = "": everybody. */
void found_ask(struct core *core, struct effect_list *fx, const char *to);

/* What it said of the cluster and of this member is at most a second old. */
bool found_has_answered(const struct core *core, const struct peer_view *peer);

/* The peer has no id, and asked to be let in a moment ago. */
bool found_is_asking(const struct core *core, const struct peer_view *peer);

#endif
