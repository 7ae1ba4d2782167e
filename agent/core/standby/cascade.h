/*
 * cascade.h - whom a standby with the tag `upstream` streams from.
 *
 * From that member while it is a sound standby, else from the primary. See
 * decision 28.
 */
#ifndef HA_CORE_CASCADE_H
#define HA_CORE_CASCADE_H

#include "agent/core/view/view.h"

/* Notes how the upstream fares; once in each step, before a standby's rules. */
void cascade_watch(struct core *core);

/* Why a standby with the tag streams from the primary for now, or NULL. */
const char *cascade_why_not(const struct core *core);

/* The address to stream from: the upstream's, or `primary` itself. */
const char *cascade_source(const struct core *core, const char *primary);

/* Writes into a status whom it wants to stream from, and how far the primary is. */
void cascade_say(const struct core *core, struct status *status);

#endif
