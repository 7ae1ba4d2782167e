/*
 * rules_restart.h - a restart of PostgreSQL, or a reload, that an operator asked for.
 */
#ifndef HA_CORE_RULES_RESTART_H
#define HA_CORE_RULES_RESTART_H

#include "agent/core/view/view.h"

extern const struct machine_table RESTART_MACHINE;

/* A restart, or only new settings, at a person's request: rules_restart.c */
void restart_on_request(struct core *core, struct effect_list *fx, uint64_t token, bool is_reload);

void restart_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc);

void restart_step(struct core *core, struct effect_list *fx);

/* The first half of a primary's restart; who asks decides on the start. False: not now. */
bool restart_stop_only(struct core *core, struct effect_list *fx);

#endif
