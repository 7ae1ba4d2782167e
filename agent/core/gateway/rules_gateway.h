/*
 * rules_gateway.h - a Raft leader makes every gateway see what is.
 */
#ifndef HA_CORE_RULES_GATEWAY_H
#define HA_CORE_RULES_GATEWAY_H

#include "agent/core/view/view.h"

void rules_gateway(struct core *core, struct effect_list *fx);

void gateway_on_facts(struct core *core, struct effect_list *fx, const struct gateway_facts *facts);

void gateway_on_list(struct core *core, struct effect_list *fx, const struct gateway_list *list);

#endif
