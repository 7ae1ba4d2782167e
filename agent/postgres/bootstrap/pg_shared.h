/*
 * pg_shared.h - how far the WAL of stopped data is that of the server which will replace them.
 *
 * History files show only forks at which a timeline began. This compares the records themselves,
 * wherever both sides still have them.
 *
 * Threads: a job's (process/pg_job.h).
 */
#ifndef HA_POSTGRES_PG_SHARED_H
#define HA_POSTGRES_PG_SHARED_H

#include <stdint.h>

#include "base/err.h"

struct pg_job;
struct pg_source;

/*
 * `history` is the source's history file. Own WAL from *lsn on is not the source's; before that,
 * only a history file can show a fork. The job's session takes replication commands before, and
 * SQL afterwards.
 */
int pg_shared_find_fork(struct pg_job *job,
                        struct pg_source *source,
                        const char *history,
                        uint64_t *lsn) HA_MUST_CHECK;

#endif
