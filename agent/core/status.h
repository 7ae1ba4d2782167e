/*
 * status.h - the status message that every member sends to the others.
 */
#ifndef HA_CORE_STATUS_H
#define HA_CORE_STATUS_H

#include "agent/core/view.h"

#define STATUS_EVERY_MS 100
#define STATUS_AT_REST_MS 200 /* a third of STATUS_FRESH_MS, which all versions share */

/* When the next status is sent at the latest. It is also the tick of the core. */
struct mono status_due_at(const struct core *core);

void rules_status(struct core *core, struct effect_list *fx);

#endif
