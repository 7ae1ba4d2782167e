/*
 * rules_declare.h - what a member itself proposes: who it is, what its environment declares.
 */
#ifndef HA_CORE_RULES_DECLARE_H
#define HA_CORE_RULES_DECLARE_H

#include "agent/core/view/view.h"

void rules_declare(struct core *core, struct effect_list *fx);

/* The digest of the declaration in this member's environment. */
uint64_t declare_digest(struct core *core);

/* What an agent that was told to stop leaves for the next one. No mark outlasts a boot. */
struct restart_mark {
    uint64_t lost_reign; /* writes were waiting for its holder; 0 = no loss was on record */
    struct mono at;
    char primary[HA_ADDRESS_MAX]; /* of that agent's environment */
};

struct restart_mark declare_make_mark(const struct core *core);

/* Before the first step. */
void declare_take_mark(struct core *core, const struct restart_mark *mark);

#endif
