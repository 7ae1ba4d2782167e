/*
 * rules_double.h - two agents that call themselves by one address.
 */
#ifndef HA_CORE_RULES_DOUBLE_H
#define HA_CORE_RULES_DOUBLE_H

#include "agent/core/view/view.h"

/* True when another machine than the member says this in its name: nobody listens to it. */
bool double_speaks(struct core *core, struct effect_list *fx, const struct event *event);

/* Another agent calls itself by that address while the member speaks, too. */
bool peer_has_double(const struct core *core, const struct peer_view *peer);

/* False: the member at that address speaks from there, and this comes from elsewhere. */
bool core_hears(const struct core *core, const char *from, const char *source);

#endif
