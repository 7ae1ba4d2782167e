/*
 * pg_orphans.h - files that belong to no table, as a crash during ALTER TABLE leaves them.
 *
 * The catalogs do not show the files of a transaction that still runs. So a file counts only if
 * they still lack it after all transactions have ended that ran when it was first seen.
 *
 * Threads: a job's (process/pg_job.h).
 */
#ifndef HA_POSTGRES_PG_ORPHANS_H
#define HA_POSTGRES_PG_ORPHANS_H

#include "agent/postgres/process/pg_job.h"

/* Returns when the server has written all that it had in its buffers at the call. */
typedef int (*pg_orphans_flush_fn)(struct pg_job *job);

struct pg_orphans_sizes {
    uint64_t found_bytes;
    uint64_t unchecked_bytes; /* of the files that may belong to a transaction that is still open */
};

/* Logs those of one database, or for 0 those of no database, and adds their size to `sizes`. With
 * `flush` it removes them instead. */
int pg_orphans_visit(struct pg_job *job,
                     uint32_t database,
                     pg_orphans_flush_fn flush,
                     struct pg_orphans_sizes *sizes) HA_MUST_CHECK;

#endif
