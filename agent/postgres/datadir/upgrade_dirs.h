/*
 * upgrade_dirs.h - the two side directories (pg_side.h) of a major upgrade.
 *
 * PGDATA.upgrade has the new data while they are made, and the stage: what is left to do after a
 * crash. PGDATA.before-upgrade has the old data afterwards, and the number of that upgrade. Where
 * PGDATA cannot be renamed they are .hawser.upgrade and .hawser.before-upgrade in it.
 *
 * For a job's thread: all but upgrade_dirs_read() sync. Trees are removed by the job's program.
 */
#ifndef HA_POSTGRES_UPGRADE_DIRS_H
#define HA_POSTGRES_UPGRADE_DIRS_H

#include "agent/core/io/upgrade_facts.h"
#include "agent/postgres/datadir/pg_side.h"

/* `fresh` is the first of the two, `old` the second. */
void upgrade_dirs_paths(const struct postgres *pg, struct pg_side_paths *paths);

/* HA_ECORRUPT: a stage is there and cannot be read, so it is not known which data may be used. */
int upgrade_dirs_read(const struct postgres *pg,
                      struct upgrade_disk *disk,
                      struct err *err) HA_MUST_CHECK;

/* Makes the first directory if need be, and syncs the stage. */
int upgrade_dirs_mark(struct postgres *pg, uint64_t number, uint8_t stage, struct err *err)
    HA_MUST_CHECK;

/* HA_EREFUSED where anything has the name that old data would get. */
int upgrade_dirs_check_free(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* JOB_MOVE and JOB_SET_ASIDE, from whichever stage they were left in. */
int upgrade_dirs_move(struct postgres *pg, uint64_t number, struct err *err) HA_MUST_CHECK;
int upgrade_dirs_set_aside(struct postgres *pg, uint64_t number, struct err *err) HA_MUST_CHECK;

/* Removes a side directory whose data are gone. */
int upgrade_dirs_remove(const char *side, struct err *err) HA_MUST_CHECK;

#endif
