/*
 * reads.h - what this member's server needs to know for fresh reads: protocol.md, section 9.
 */
#ifndef HA_CORE_READS_H
#define HA_CORE_READS_H

#include "agent/core/view/view.h"

/* Tells PostgreSQL when it changes. */
void reads_step(struct core *core, struct effect_list *fx);

#endif
