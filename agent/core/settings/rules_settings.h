/*
 * rules_settings.h - a standby whose replay paused because a setting is too low.
 */
#ifndef HA_CORE_RULES_SETTINGS_H
#define HA_CORE_RULES_SETTINGS_H

#include "agent/core/view/view.h"

/* Replay has paused because a setting is too low: true when the server restarts for it, or waits
 * for its turn. rules_settings.c */
bool settings_standby_step(struct core *core, struct effect_list *fx);

bool settings_holder_step(struct core *core, struct effect_list *fx);

/* No restart lowers a standby's setting that ALTER SYSTEM keeps high on the primary, so none is to
 * be asked for. */
void settings_watch_primary(struct core *core, struct effect_list *fx);

#endif
