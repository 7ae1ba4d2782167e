/*
 * pg_own_wal.h - the segments from before the divergence outlast pg_rewind, and are not fetched.
 *
 * They are the same on both servers. The source leaves them out of its list of files, so pg_rewind
 * removes them; a second link to each waits in the side directory (docs/internals/decisions/0051).
 * Whatever cannot be linked is fetched.
 */
#ifndef HA_POSTGRES_PG_OWN_WAL_H
#define HA_POSTGRES_PG_OWN_WAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/postgres/wal/pg_wal.h"
#include "base/err.h"

#define PG_OWN_WAL_DIR "wal" /* in the side directory */
#define PG_OWN_WAL_SETTING_MAX 80

struct postgres;

struct pg_own_wal {
    uint32_t segment_bytes;
    char *names;  /* of the source's segments, in order, with nothing between them; or NULL */
    size_t first; /* among them: those from `first` to before `end` are linked */
    size_t end;
    char fork[PG_SEGMENT_NAME_MAX]; /* the segment with the divergence */
};

/* Takes a copy of the source's list, unless it is malformed. The caller frees wal->names. */
void pg_own_wal_list(struct pg_own_wal *wal, const char *names, uint32_t segment_bytes);
void pg_own_wal_fork(struct pg_own_wal *wal, uint32_t timeline, uint64_t lsn);

/* Both do a few segments, so that the loop goes on, and are called until `*is_done`. The data lie
 * in their side directory. */
void pg_own_wal_save(const struct postgres *pg, struct pg_own_wal *wal, bool *is_done);
int pg_own_wal_restore(const struct postgres *pg,
                       struct pg_own_wal *wal,
                       bool *is_done,
                       struct err *err) HA_MUST_CHECK;

/* What tells the source to leave the saved segments out; with NULL, all segments. */
void pg_own_wal_setting(const struct pg_own_wal *wal, char out[PG_OWN_WAL_SETTING_MAX]);

#endif
