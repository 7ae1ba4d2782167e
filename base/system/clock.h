/*
 * clock.h - the clocks of the agent and the tools. The fence reads its own (fence/lease_page.c).
 */
#ifndef HA_BASE_CLOCK_H
#define HA_BASE_CLOCK_H

#include <stdint.h>

#include "base/mono.h"

/* Milliseconds on CLOCK_BOOTTIME, which knows no steps and counts the time of a suspend. */
int64_t clock_ms(void);

/* The same as a moment for the core. */
struct mono clock_mono(void);

/* Unix time in milliseconds, for display and for schedules: no lease depends on it. */
uint64_t clock_wall_ms(void);

#endif
