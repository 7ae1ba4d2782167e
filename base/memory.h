/*
 * memory.h - the policy for an allocation that fails: the process ends.
 *
 * Linux kills a process long before malloc() fails for a small size, so a way back from there would
 * never run and could not be tested. An agent that ends takes its database along, and another
 * member takes over. HA_ENOMEM is only for a size that a disk or a peer dictates, and for raft/,
 * where libraft expects it.
 */
#ifndef HA_BASE_MEMORY_H
#define HA_BASE_MEMORY_H

#include <stddef.h>

#include "base/require.h"

/* `buffer = MUST(malloc(size))`: yields the pointer, or ends the process if it is NULL. */
#define MUST(allocation) memory_must((allocation), __FILE__, __LINE__)

static inline void *
memory_must(void *memory, const char *file, int line)
{
    if (memory == NULL) {
        require_failed("MUST", "an allocation", "there is memory", file, line);
    }
    return memory;
}

#endif
