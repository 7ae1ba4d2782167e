/*
 * input.h - tells of a client's bytes when they arrive, before PostgreSQL acts on them.
 */
#ifndef HA_FENCE_INPUT_H
#define HA_FENCE_INPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* It may wait, and may end the session. It must not raise an ERROR: a message is being read. */
typedef void (*fence_input_fn)(const char *bytes, size_t len);

/* In the postmaster. Changes nothing. False if this build of PostgreSQL cannot be watched. */
bool fence_input_find(void);

/* For the rest of this session. False if this build of PostgreSQL does not allow it. */
bool fence_input_watch(fence_input_fn on_arrival);

/* Bytes as they are on the wire: how many the session has read, and how many wait in its socket. */
uint64_t fence_input_received(void);
uint64_t fence_input_queued(void);

#endif
