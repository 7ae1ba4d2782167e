/*
 * reader_stop.h - how the agent keeps the readers of failover slots from delaying a shutdown.
 */
#ifndef HA_FENCE_READER_STOP_H
#define HA_FENCE_READER_STOP_H

#include <signal.h>

/* It ends the WAL sender of a failover slot. Every other process ignores it by default. */
#define READER_STOP_SIGNAL SIGWINCH

#endif
