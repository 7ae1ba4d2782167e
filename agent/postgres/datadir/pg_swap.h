/*
 * pg_swap.h - a data directory is made beside PGDATA and takes its place when it is whole.
 *
 * The marker of a side directory (pg_side.h) says at any time what is still to be done, so that a
 * crash between two steps is finished by the next start:
 *
 *   "making"  - not whole: worth nothing, removed
 *   "whole"   - complete and synced: what is in PGDATA goes to .old/data, then
 *   "moving"  - .new/data takes its place.
 *
 * What lies in .old says why:
 *
 *   "kept"      - it was replaced, and waits until the new data stream: pg_swap_discard();
 *   "aside"     - PGDATA on its way to be rewound, whole: moved back;
 *   "rewinding" - pg_rewind may have changed it: never moved back, never started;
 *   "rewound"   - it ended well: moved back.
 *
 * All of this waits for the disk, and is for a job's thread. pg_swap_old.h removes the trees.
 */
#ifndef HA_POSTGRES_PG_SWAP_H
#define HA_POSTGRES_PG_SWAP_H

#include <stdbool.h>

#include "base/err.h"

struct pg_job;
struct postgres;

/*
 * Finishes what a crash cut short and removes what is left over. HA_EREFUSED: what lies where a
 * side directory should be is not ours. What cannot be removed is no error. Before
 * an operation that replaces the data, what is kept aside still makes room for them.
 */
int pg_swap_tidy(struct pg_job *job) HA_MUST_CHECK;

/* HA_EREFUSED: somebody else's directory has a name that a swap may need. Changes nothing. */
int pg_swap_check_sides(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* Makes the side directory with its marker, after pg_swap_tidy(). */
int pg_swap_prepare(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/*
 * Makes the empty PGDATA a link to the data that are being made, for init scripts that use its
 * path. False where that is not possible: PGDATA is a mount point, or a link already. Nothing takes
 * the link for data, also after a crash; pg_swap_unlink() and pg_swap_tidy() remove it.
 */
bool pg_swap_link(const struct postgres *pg);
void pg_swap_unlink(const struct postgres *pg);

/* Declares the side directory whole; pg_swap_tidy() then puts it in PGDATA's place. */
int pg_swap_mark_whole(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* PGDATA goes aside to be rewound; and back with the next pg_swap_tidy(). */
int pg_swap_aside(struct postgres *pg, struct err *err) HA_MUST_CHECK;
int pg_swap_aside_done(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* A volume's lost+found is root's, and no base backup could be made of a PGDATA that has one. */
void pg_swap_adopt_volume(struct postgres *pg);

#endif
