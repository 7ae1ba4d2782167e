/*
 * pg_swap_old.h - what was replaced, or never became whole: kept, moved on, removed.
 *
 * All of it in the loop's thread pool.
 */
#ifndef HA_POSTGRES_PG_SWAP_OLD_H
#define HA_POSTGRES_PG_SWAP_OLD_H

#include <stdbool.h>

#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/datadir/pg_room.h"
#include "base/err.h"

struct pg_side_paths;
struct postgres;

/* Removes what nothing is needed of any more, then `done`. Before a rebuild what is kept aside
 * makes room for what comes next; not when that has just come (has_swapped). */
int pg_swap_remove_rest(struct postgres *pg,
                        const struct pg_side_paths *paths,
                        bool has_swapped,
                        void (*done)(struct postgres *pg),
                        struct err *err) HA_MUST_CHECK;

/* Removes what the data replaced, but for config.keep_old copies; the facts tell when it is
 * done. */
void pg_swap_discard(struct postgres *pg);

/*
 * Where a copy finds no room beside what is there: removes what is kept aside, and if that is not
 * enough PGDATA too, each after a word in the log, and only what lies on a disk that lacks room.
 * Where all of that would not be enough nothing is removed, and the operation ends. `done` runs
 * later; or, unless it is NULL, `instead` runs where PGDATA would be removed.
 */
int pg_swap_make_room(struct postgres *pg,
                      const struct pg_room *need,
                      void (*instead)(struct postgres *pg),
                      void (*done)(struct postgres *pg),
                      struct err *err) HA_MUST_CHECK;

/* The absolute path that pg_wal is a link to, also if the data were removed to make room. False
 * where it is no such link. */
bool pg_swap_wal_place(const struct postgres *pg, char out[PG_PATH_MAX]);

void pg_swap_old_init(struct postgres *pg);

#endif
