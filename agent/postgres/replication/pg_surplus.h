/*
 * pg_surplus.h - the oldest WAL on a disk that is nearly full, if only slots can be keeping it.
 *
 * This decides which slots are to blame, for a server that runs and for one that cannot start.
 * Blocks for the names in pg_wal, and only while the disk is nearly full.
 */
#ifndef HA_POSTGRES_PG_SURPLUS_H
#define HA_POSTGRES_PG_SURPLUS_H

#include <dirent.h>
#include <stdbool.h>
#include <stdint.h>

struct postgres;

struct surplus {
    uint64_t free_bytes;
    uint64_t segment_bytes;
    uint64_t blamed_lsn; /* a slot that is behind this position fills the disk */
    uint64_t end_lsn;    /* from here on the WAL stays, whatever becomes of the slots */
};

/* Of the disk of pg_wal. UINT64_MAX if it does not tell, which is no reason to give anything up. */
uint64_t surplus_free_bytes(const struct postgres *pg);

/* A directory below PGDATA, unless a link leads to one that is not PostgreSQL's; or NULL. */
DIR *surplus_open_dir(const struct postgres *pg, const char *name);

/* The WAL from `needed_lsn` on stays, and so does all that waits for the archive. False if the end
 * of all slots would free less than is free now, or next to nothing. */
bool surplus_find(const struct postgres *pg, uint64_t needed_lsn, struct surplus *out);

/* The size of the segments before `needed_lsn` that do not wait for the archive. */
uint64_t surplus_bytes_before(const struct postgres *pg, uint64_t needed_lsn);

/* For a stopped server: removes the segments that end at or before `lsn`. */
void surplus_remove(const struct postgres *pg, const struct surplus *surplus, uint64_t lsn);

#endif
