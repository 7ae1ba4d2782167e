/*
 * rules_declare.h - what a member itself proposes: who it is, what its environment declares.
 */
#ifndef HA_CORE_RULES_DECLARE_H
#define HA_CORE_RULES_DECLARE_H

#include "agent/core/view/view.h"

void rules_declare(struct core *core, struct effect_list *fx);

/* The digest of the declaration in this member's environment. */
uint64_t declare_digest(struct core *core);

#endif
