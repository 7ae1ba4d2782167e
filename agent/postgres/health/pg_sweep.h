/*
 * pg_sweep.h - reads the tables and indexes of one database through, and finds suspects.
 *
 * A page of zeroes and a short file are valid to PostgreSQL. They are suspects only if the member
 * job->from, the reference, has such a page with an LSN before this server's last checkpoint: that
 * checkpoint has written the page here too. Newer pages do not count, so neither writes nor replay
 * lag raise an alarm. The reference is read last, when it has the WAL of every truncation here.
 *
 * Threads: a job's (process/pg_job.h). Memory: does not grow with the data.
 */
#ifndef HA_POSTGRES_PG_SWEEP_H
#define HA_POSTGRES_PG_SWEEP_H

#include "agent/postgres/health/pg_suspect.h"
#include "agent/postgres/process/pg_job.h"

/* How far a database was read. All zero but for the database is the beginning. */
struct pg_sweep {
    uint32_t database; /* its OID; 0 = it was read to its end, or is gone */
    uint32_t relation;
    uint32_t block;
    uint64_t done_bytes;
    bool is_from_disk; /* otherwise the sweep sees what queries see */
    bool has_read_cache;
};

/* Reads on slowly, for a few seconds. It stops at a place that pg_verify_suspect() should judge;
 * otherwise the kind of `found` is 0. After an error, `sweep` must not be used again. */
int pg_sweep_on(struct pg_job *job, struct pg_sweep *sweep, struct pg_suspect *found) HA_MUST_CHECK;

#endif
