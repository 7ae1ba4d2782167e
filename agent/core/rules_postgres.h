/*
 * rules_postgres.h - what PostgreSQL shall be doing on this member.
 */
#ifndef HA_CORE_RULES_POSTGRES_H
#define HA_CORE_RULES_POSTGRES_H

#include "agent/core/view/view.h"

void rules_postgres(struct core *core, struct effect_list *fx);

void
postgres_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc, const char *text);

void postgres_on_facts(struct core *core, struct effect_list *fx, const struct pg_facts *facts);

#endif
