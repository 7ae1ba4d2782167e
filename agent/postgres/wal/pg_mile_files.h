/*
 * pg_mile_files.h - a job of the last mile, done on the files of pg_wal.
 *
 * The agent may be root, and the directory is PostgreSQL's: it follows no link in there, and
 * touches only plain files of PostgreSQL's user.
 *
 * Threads: any; a job shares nothing. Blocks for as long as the disk needs.
 */
#ifndef HA_POSTGRES_PG_MILE_FILES_H
#define HA_POSTGRES_PG_MILE_FILES_H

#include <stdint.h>
#include <sys/types.h>

#include "agent/core/io/mile_facts.h"
#include "base/err.h"

struct pg_mile_work {
    const char *pgdata;
    uid_t uid;
    gid_t gid;
    uint64_t asked_ns; /* uv_hrtime() */
    struct mile_job job;
    uint8_t *piece; /* READ: room for MILE_PIECE_MAX bytes */
    struct mile_result result;
    uint32_t segment_bytes; /* as it was found; 0 = pg_wal has no segment */
    struct err err;         /* says why result.rc is not HA_OK */
};

void pg_mile_files_run(struct pg_mile_work *work);

#endif
