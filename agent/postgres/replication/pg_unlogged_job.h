/*
 * pg_unlogged_job.h - takes the unlogged tables and sequences of all databases through one round.
 *
 * Each table is converted in a transaction of its own, so that writers wait only for that table.
 */
#ifndef HA_POSTGRES_PG_UNLOGGED_JOB_H
#define HA_POSTGRES_PG_UNLOGGED_JOB_H

#include "agent/core/io/unlogged_facts.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/sql/pg_text.h"

enum unlogged_kind {
    UNLOGGED_SURVEY = 0, /* finds out what UNLOGGED_CONVERT would do */
    UNLOGGED_CONVERT,    /* makes them logged, and marks them */
    UNLOGGED_REVERT,     /* makes the marked ones unlogged again */
};

struct unlogged_round {
    enum unlogged_kind kind;
    struct pg_text databases; /* their OIDs, as "1,2,"; UNLOGGED_REVERT goes by the marks instead */
    uint64_t most_bytes;
    uint64_t until_ms;         /* of UNLOGGED_CONVERT, on the clock of uv_hrtime() */
    _Atomic bool is_overtaken; /* the loop may set it at any time, to end the round early */

    /* The outcome: */
    uint64_t bytes;
    char found[UNLOGGED_NAMES_MAX];
    char stranded[UNLOGGED_NAMES_MAX]; /* these have rows, and stay as they are */
};

/* In the job's thread. It fails only if the job is canceled or the round is overtaken. */
int pg_unlogged_job_run(struct pg_job *job, struct unlogged_round *round) HA_MUST_CHECK;

#endif
