/*
 * pg_diverged.h - commits that the cluster's history lacks are kept before their data are replaced.
 *
 * habackup counts and saves them, as PostgreSQL's user; tools/habackup/wal/cases.h has the files.
 *
 * Blocks for a small file of each case.
 */
#ifndef HA_POSTGRES_PG_DIVERGED_H
#define HA_POSTGRES_PG_DIVERGED_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "agent/postgres/common/pg_limits.h"
#include "base/err.h"

#define PG_DIVERGED_DIR "diverged" /* in HA_STATE_DIR */

struct pg_job;
struct pg_source;
struct postgres;

/* Before a rewind or a copy: the data were a primary's on a timeline of another member. */
void pg_diverged_set_started_by_hand(struct postgres *pg, bool was_started_by_hand);

/* Before a rewind or a copy: the data have left the cluster's WAL by `lsn`; 0 = not known. */
void pg_diverged_set_fork(struct postgres *pg, uint64_t lsn);

/* Before a rewind or a copy: the primary's commits wait until this member streams. */
void pg_diverged_set_urgent(struct postgres *pg, bool is_urgent);

/* Before a rewind or a copy: see rejoin_has_only_unconfirmed(). */
void pg_diverged_set_lossless(struct postgres *pg, bool is_lossless);

/* A step of a rewind or a copy, right after pg_source_identify(). HA_OK: the data may be replaced,
 * and source->is_diverged_kept is set. */
int pg_diverged_keep(struct pg_job *job, struct pg_source *source) HA_MUST_CHECK;

/* The summaries of all cases, as an array to be released. Brings the facts up to date. */
json_t *pg_diverged_list(struct postgres *pg);

/* HA_EREFUSED when commits may have to be kept, and the program for that is missing. */
int pg_diverged_check(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

void pg_diverged_init(struct postgres *pg);

#endif
