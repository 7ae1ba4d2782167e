/*
 * status.h - the status message that every member sends to the others.
 */
#ifndef HA_CORE_STATUS_H
#define HA_CORE_STATUS_H

#include "agent/core/view/view.h"

#define STATUS_EVERY_MS 100

/* The primary renews its lease in time, little WAL is written, and nothing has happened for a
 * second. Then a status is sent once in each beat (base/beat.h). */
bool status_is_at_rest(const struct core *core);

/* When the next status is sent at the latest. It is also the tick of the core. */
struct mono status_due_at(const struct core *core);

void rules_status(struct core *core, struct effect_list *fx);

#endif
