/*
 * pg_uncached.h - reads a part of a file from the disk, past the kernel's cache.
 *
 * Such a read neither fills the cache nor evicts from it. The kernel writes dirty pages of that
 * part first. Threads: any; blocks for as long as the disk needs.
 */
#ifndef HA_POSTGRES_PG_UNCACHED_H
#define HA_POSTGRES_PG_UNCACHED_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The buffer, the length and the offset are multiples of a page of PostgreSQL. */
struct pg_uncached {
    uint8_t *bytes;
    size_t len; /* wanted, and then read */
    off_t offset;
    bool was_cached; /* the file system has answered without its disk */
};

/* Returns 0 or an errno. The agent may be root, so only a plain file of `owner` is read. */
int pg_uncached_read(const char *path, uid_t owner, struct pg_uncached *part);

/* That errno comes from the medium or from the file system's own checks. */
bool pg_uncached_is_damage(int error);

#endif
