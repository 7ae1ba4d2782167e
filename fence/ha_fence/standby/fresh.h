/*
 * fresh.h - a read on a standby sees every commit that was acknowledged before it, or fails.
 */
#ifndef HA_FENCE_FRESH_H
#define HA_FENCE_FRESH_H

#include "fence/pulse_layout.h"

/* For the pulse page. */
struct pulse_reads fence_fresh_look(void);

void fence_init_fresh(void);

#endif
