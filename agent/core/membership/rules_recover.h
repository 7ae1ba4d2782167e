/*
 * rules_recover.h - an operator's force: one member goes on without the majority.
 */
#ifndef HA_CORE_RULES_RECOVER_H
#define HA_CORE_RULES_RECOVER_H

#include "agent/core/view/view.h"

extern const struct machine_table RECOVER_MACHINE;

void rules_recover(struct core *core, struct effect_list *fx);

void recover_on_request(struct core *core, struct effect_list *fx, const struct event *event);

/* `by` belongs to a newer era: this member's reign, if any, is over at once. */
void recover_outlived(struct core *core, struct effect_list *fx, const char *by);

/* A forced failover to such a member would end without a primary, and shut the other copies out. */
bool recover_lacks_data(const struct state *s, const struct pg_facts *pg);

#endif
