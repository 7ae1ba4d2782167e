/*
 * pg_archive_marks.h - the files of pg_wal/archive_status: what the archive lacks, by name.
 *
 * PostgreSQL knows NAME.ready and NAME.done, and reads over the agent's two: NAME.refused stands
 * back until the archive has taken another file, NAME.retried is being offered the second time.
 * A file named `hole` there says that the archive lacks WAL for good. It stays until a backup of
 * Hawser's follows the hole, or an operator removes the file.
 *
 * Threads: any; a job shares nothing. Blocks for some readings of the directory.
 * Errors:  what cannot be renamed is tried by the next job.
 */
#ifndef HA_POSTGRES_PG_ARCHIVE_MARKS_H
#define HA_POSTGRES_PG_ARCHIVE_MARKS_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/pg_facts.h"

#define PG_ARCHIVE_NAME_MAX 48

struct pg_archive_job {
    const char *pgdata;
    uint32_t segment_bytes;
    uint32_t timeline;
    uint64_t lsn;                      /* the server has WAL up to here */
    struct pg_unarchived unarchived;   /* given to a standby, found on a primary */
    char refused[PG_ARCHIVE_NAME_MAX]; /* given to a primary: its archiver fails at this one */
    struct pg_unarchived dropped;      /* given to a primary: the WAL before it is given up */
    uint32_t n_dropped;                /* segments that count as archived now */

    /* Standby: the first segment that the archive lacks is not here. Primary: given, to be noted;
     * and found, if it is noted. */
    bool has_hole;
    bool ends_hole;     /* given to a primary: a backup has followed the hole */
    bool has_inherited; /* primary: a file of an earlier timeline is .ready */
    bool is_changed;    /* primary: the archiver has another file to begin with */
    bool is_given_up;   /* primary: `refused` counts as archived now */
};

/* True if the directory is as it was at the last call with this `stamp`, which begins as 0.
 * A failing archive leaves thousands of files a day there. */
bool pg_archive_marks_are_as_before(const char *pgdata, uint64_t *stamp);

/* On a standby: .ready is what the archive lacks, .done what it has. */
void pg_archive_marks_follow(struct pg_archive_job *job);

/* On a primary: finds what the archive lacks, and deals with what it has refused. */
void pg_archive_marks_lead(struct pg_archive_job *job);

#endif
