/*
 * ticks.h - a timer that interrupts this process at regular intervals.
 *
 * PostgreSQL's own timeouts cannot serve, because every error cancels all of them.
 */
#ifndef HA_FENCE_TICKS_H
#define HA_FENCE_TICKS_H

#include <stdint.h>
#include <time.h>

/* Until the process ends. The signal goes to this thread, and never to one that an extension has
 * started. */
void fence_ticks_start(clockid_t clock, int signum, void (*handler)(int), uint64_t every_ns);

#endif
