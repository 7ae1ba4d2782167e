/*
 * stall.h - keeps the event loop on time, and says who is to blame when it was not.
 *
 * A stall is a turn of the loop that ends 250 ms after the core's timer was due, or that has a span
 * (base/system/span.h) of that length. It is counted and logged; nothing is decided by it.
 */
#ifndef HA_SHELL_STALL_H
#define HA_SHELL_STALL_H

struct agent;

/* On the loop's thread, just before the loop runs. Takes priority and memory if it may. */
void stall_watch(struct agent *agent);

#endif
