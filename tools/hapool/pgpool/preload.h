/*
 * preload.h - what the parts of pgpool_tls.so share (docs/internals/decisions/0023).
 *
 * The library runs in each of Pgpool's processes, which have one thread and one client at a time.
 */
#ifndef HA_HAPOOL_PGPOOL_PRELOAD_H
#define HA_HAPOOL_PGPOOL_PRELOAD_H

#include <stddef.h>

#define EXPORTED __attribute__((visibility("default")))

#define PGPOOL_FULL "Sorry, too many clients already" /* PostgreSQL's begins in lower case */

/* full_preload.c: before each write(); it does not return from the refusal of a client too many. */
void full_on_write(int fd, const void *buf, size_t n);

#endif
