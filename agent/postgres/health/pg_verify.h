/*
 * pg_verify.h - reads the files of tables and indexes, and says whether they are damaged.
 *
 * No relation is locked, so neither a migration nor replay waits. Instead, a fault counts
 * only if two reads show the same bytes, and the catalogs name the file after each of them.
 * Unlogged and temporary tables are not judged, because no other member has their rows.
 *
 * Threads: a job's (process/pg_job.h). A code other than HA_OK means that nothing is known.
 */
#ifndef HA_POSTGRES_PG_VERIFY_H
#define HA_POSTGRES_PG_VERIFY_H

#include "agent/postgres/health/pg_suspect.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/sql/pg_sql.h"

struct pg_finding {
    char text[PG_PENDING_MAX]; /* what is damaged, for people; "" = the place reads well */
    char relation[160];        /* "NAME in database NAME", or "" */
};

/* The name of an index in `suspect` is replaced by its path. */
int pg_verify_suspect(struct pg_job *job,
                      struct pg_suspect *suspect,
                      struct pg_finding *out) HA_MUST_CHECK;

/* --- its steps, for those who look for suspects --- */

#define PG_RUN_PAGES 32 /* of one read; the server reports a run of pages by its first */
#define PG_NO_WAITING "SET lock_timeout = '1s';"
#define PG_IS_LOGGED " relpersistence" SQL_EQ "'p'"

/* What one read has shown. */
struct pg_reading {
    const char *fault; /* a constant, to which the block and the path are added; NULL = none */
    uint32_t block;    /* of the fault, or else the one after those that were read */
    uint32_t sum;      /* of an invalid page */
    bool is_at_end;
    bool was_cached;             /* a valid page may have come from a cache */
    uint32_t blank;              /* bit i: page i of the run is all zeroes, or beyond the end */
    uint64_t lsns[PG_RUN_PAGES]; /* of the valid pages; 0 for the others */
};

/* Reads a run of pages from the suspect's block on, within one file, in the job's session. */
int
pg_verify_read(struct pg_job *job, const struct pg_suspect *s, struct pg_reading *r) HA_MUST_CHECK;

/* The same from the own server's disk, past the kernel's cache where that is possible. */
int pg_verify_read_disk(struct pg_job *job,
                        const struct pg_suspect *s,
                        struct pg_reading *r) HA_MUST_CHECK;

/* False if `path` is not that of a relation. */
bool pg_verify_name(
    struct pg_job *job, char kind, const char *path, uint32_t block, struct pg_suspect *out);

/* Moves the job's session into a database of the own server: by its name or PG_ANY_DATABASE, or by
 * its OID. A database that is gone or closed is not entered. */
int pg_verify_enter(struct pg_job *job, const char *database) HA_MUST_CHECK;
int pg_verify_enter_database(struct pg_job *job, uint32_t oid, bool *is_open) HA_MUST_CHECK;

/* HA_OK only with a good job->answer. */
int pg_verify_ask(struct pg_job *job, const char *sql) HA_MUST_CHECK;

#endif
