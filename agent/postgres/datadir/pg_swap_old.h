/*
 * pg_swap_old.h - what was replaced, or never became whole: kept, moved on, removed.
 *
 * pg_swap_discard() is for the loop, and the rest for a job's thread.
 */
#ifndef HA_POSTGRES_PG_SWAP_OLD_H
#define HA_POSTGRES_PG_SWAP_OLD_H

#include <stdbool.h>

#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/datadir/pg_room.h"
#include "base/err.h"

struct pg_job;
struct postgres;

/* Removes what nothing is needed of any more. Before a rebuild what is kept aside
 * makes room for what comes next; not when that has just come (has_swapped). */
int pg_swap_remove_rest(struct pg_job *job, bool has_swapped) HA_MUST_CHECK;

/* Removes what the data replaced, but for HA_KEEP_OLD copies; the facts tell when it is done. */
void pg_swap_discard(struct postgres *pg);

/*
 * Where a copy finds no room beside what is there: removes what is kept aside, and if that is not
 * enough PGDATA too, each after a word in the log, and only what lies on a disk that lacks room.
 * Where all of that would not be enough nothing is removed: HA_ENOSPC. Unless `needs_data` is NULL,
 * PGDATA is spared, and `*needs_data` says whether only its removal would make the room.
 */
int
pg_swap_make_room(struct pg_job *job, const struct pg_room *need, bool *needs_data) HA_MUST_CHECK;

/* The absolute path that pg_wal is a link to, also if the data were removed to make room. False
 * where it is no such link. */
bool pg_swap_wal_place(const struct postgres *pg, char out[PG_PATH_MAX]);

#endif
