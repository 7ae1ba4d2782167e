/*
 * pg_verify.h - reads the files of tables and indexes, and says whether they are damaged.
 *
 * The server reads for the agent, past its shared buffers, so a disk that hangs holds up only one
 * session. No relation is locked, so neither a migration nor replay waits. Instead, a fault counts
 * only if two reads show the same bytes, and the catalogs name the file after each of them.
 * Unlogged and temporary tables are not judged, because no other member has their rows.
 *
 * Threads: a job's (process/pg_job.h). A code other than HA_OK means that nothing is known.
 */
#ifndef HA_POSTGRES_PG_VERIFY_H
#define HA_POSTGRES_PG_VERIFY_H

#include "agent/postgres/health/pg_suspect.h"
#include "agent/postgres/process/pg_job.h"

struct pg_finding {
    char text[PG_PENDING_MAX]; /* what is damaged, for people; "" = the place reads well */
    char relation[160];        /* "NAME in database NAME", or "" */
};

/* The name of an index in `suspect` is replaced by its path. */
int pg_verify_suspect(struct pg_job *job,
                      struct pg_suspect *suspect,
                      struct pg_finding *out) HA_MUST_CHECK;

/* How far a database was read. All zero but for the database is the beginning. */
struct pg_sweep {
    uint32_t database; /* its OID; 0 = it was read to its end, or is gone */
    uint32_t relation;
    uint32_t block;
};

/* Reads on slowly, for about a second. It stops at a place that pg_verify_suspect() should judge;
 * otherwise the kind of `found` is 0. */
int
pg_verify_sweep(struct pg_job *job, struct pg_sweep *sweep, struct pg_suspect *found) HA_MUST_CHECK;

#endif
