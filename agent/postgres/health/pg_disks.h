/*
 * pg_disks.h - measures the file systems that a member writes to, and what fills them.
 *
 * Threads: pg_disks_measure() blocks, so it runs in the thread pool, on a job that nobody else
 *          touches meanwhile.
 */
#ifndef HA_POSTGRES_PG_DISKS_H
#define HA_POSTGRES_PG_DISKS_H

#include "agent/core/io/outlook.h"

struct pg_disks_job {
    /* In. */
    const char *pgdata;
    const char *state_dir;
    bool wants_content; /* which costs a stat() of every file */

    /* Out. */
    struct outlook_room rooms[OUTLOOK_DISKS_MAX];
    struct outlook_content contents[OUTLOOK_DISKS_MAX];
    size_t n;
};

void pg_disks_measure(struct pg_disks_job *job);

#endif
