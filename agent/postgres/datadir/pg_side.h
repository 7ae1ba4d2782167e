/*
 * pg_side.h - directories beside PGDATA: the data that are being made, and what was replaced.
 *
 * A side directory holds a marker file ("this is ours", and how far we are) and
 * `data`. It lies beside PGDATA (PGDATA.new, PGDATA.old) or, when PGDATA is a mount
 * point or holds a mounted file, in it (.hawser.new, .hawser.old); the contents
 * are then moved entry by entry. What the markers mean stands in pg_swap.h.
 *
 * What is where may be asked on the loop. Moving and marking sync, and are for a job's thread.
 */
#ifndef HA_POSTGRES_PG_SIDE_H
#define HA_POSTGRES_PG_SIDE_H

#include <stdbool.h>

#include "agent/postgres/common/pg_limits.h"
#include "base/err.h"

struct postgres;

enum pg_side_mark {
    MARK_ABSENT = 0, /* no side directory */
    MARK_FOREIGN,    /* something is there and it is not ours */
    MARK_MAKING,
    MARK_WHOLE,
    MARK_MOVING,
    MARK_ASIDE,
    MARK_REWINDING,
    MARK_REWOUND,
    MARK_KEPT,
};

struct pg_side_paths {
    bool is_inside;
    char fresh[PG_PATH_MAX + 16]; /* the side directory of the new one */
    char fresh_data[PG_PATH_MAX + 32];
    char old[PG_PATH_MAX + 16]; /* of the one before; older ones have ".1", ".2" ... behind it */
    char old_data[PG_PATH_MAX + 32];
};

void pg_side_paths(const struct postgres *pg, struct pg_side_paths *paths);
enum pg_side_mark pg_side_mark_read(const char *side);
int pg_side_mark_write(struct postgres *pg, const char *side, const char *word, struct err *err)
    HA_MUST_CHECK;

/* --- what is where --- */

/* True when there is no directory, or only side directories, mounted files and lost+found. */
bool pg_side_is_empty(const char *pgdata);
/* The directory that has PGDATA's PG_VERSION, also in the middle of a swap. */
void pg_side_effective(const struct postgres *pg, char path[PG_PATH_MAX]);
/* The side directory of new data (sockets and password file of initdb), and the data in it. */
void pg_side_dir(const struct postgres *pg, char path[PG_PATH_MAX]);
void pg_side_data(const struct postgres *pg, char path[PG_PATH_MAX]);
/* The data in any side directory. */
void pg_side_data_in(const char *side, char out[PG_PATH_MAX + 32]);
/* Where PGDATA lies while it is rewound. */
void pg_side_old_data(const struct postgres *pg, char path[PG_PATH_MAX]);
/* There is no PGDATA, for a rewind of it was cut short. */
bool pg_side_is_torn(const struct postgres *pg);
/* What the data replaced is kept aside. */
bool pg_side_has_old(const struct postgres *pg);

/* --- moving --- */

/* What failed, with errno. Returns its code. */
int pg_side_fail(struct err *err, const char *what, const char *path);

/* Makes a side directory, with that marker. */
int pg_side_make(struct postgres *pg, const char *side, const char *word, struct err *err)
    HA_MUST_CHECK;
int pg_side_sync(const char *path, struct err *err) HA_MUST_CHECK;
void pg_side_parent(const char *path, char out[PG_PATH_MAX]);
int pg_side_move_entries(const char *from, const char *to, struct err *err) HA_MUST_CHECK;
/* HA_EREFUSED: data that were replaced before have the place that PGDATA would go to. */
int pg_side_check_old(const struct pg_side_paths *paths, struct err *err) HA_MUST_CHECK;
/* What is in PGDATA goes to .old/data, with that marker. */
int pg_side_move_out(struct postgres *pg,
                     const struct pg_side_paths *paths,
                     const char *word,
                     struct err *err) HA_MUST_CHECK;

/* Marks .old as kept. Inside PGDATA its data get a name that no copy of PGDATA takes along. */
int
pg_side_keep(struct postgres *pg, const struct pg_side_paths *paths, struct err *err) HA_MUST_CHECK;
/* A copy brings the side directories in its source's PGDATA, which would pass for this member's.
 * They move up into the copy's own side directory, and are removed with that. */
int pg_side_take_out_sources(const char *data, struct err *err) HA_MUST_CHECK;
/* The marker goes last, so what is left is still known as ours. False when something is left. */
bool pg_side_remove(const char *side);

#endif
