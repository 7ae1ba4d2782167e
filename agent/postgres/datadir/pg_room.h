/*
 * pg_room.h - room on each disk: what a copy needs, and what is free.
 *
 * Threads: plain functions that block; for a job's thread.
 */
#ifndef HA_POSTGRES_PG_ROOM_H
#define HA_POSTGRES_PG_ROOM_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define PG_ROOM_DISKS_MAX 40

struct pg_room_disk {
    char path[1024]; /* a directory on it */
    dev_t dev;
    uint64_t bytes; /* needed there */
};

struct pg_room {
    size_t n;
    struct pg_room_disk disks[PG_ROOM_DISKS_MAX];
};

/* So much more is needed on the disk of that directory. One that cannot be looked at has room. */
void pg_room_add(struct pg_room *room, const char *path, uint64_t bytes);

/* How much is missing on a disk; 0 = it has room. */
uint64_t pg_room_missing(const struct pg_room_disk *disk);

/* The first disk on which something is missing, or NULL. */
const struct pg_room_disk *pg_room_lacks(const struct pg_room *room);

/* What the files below a directory take up, if it lies on that device; over no mount. */
uint64_t pg_room_of_tree(const char *path, dev_t dev);

#endif
