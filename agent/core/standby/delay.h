/*
 * delay.h - when the tag `delay` of a standby is in force. See decision 28.
 */
#ifndef HA_CORE_DELAY_H
#define HA_CORE_DELAY_H

#include "agent/core/view/view.h"

/* Tells PostgreSQL its delay; once in each step, before anything starts it. */
void delay_step(struct core *core, struct effect_list *fx);

/* Why a standby with the tag replays without its delay for now, or NULL. */
const char *delay_why_not(const struct core *core);

#endif
