/*
 * copy.h - copies of WAL segments and of a data directory.
 *
 * Never hard links: pg_rewind and PostgreSQL write into the files that they find.
 */
#ifndef HA_HABACKUP_COPY_H
#define HA_HABACKUP_COPY_H

#include <stdint.h>

#include "base/err.h"

/* With NULL for `to` they only measure. Both add what the copy takes to `bytes`, and sync it. */

/* The pages behind the last one that was written become a hole. `lsn` is the segment's first. */
int copy_segment(const char *from, const char *to, uint64_t lsn, uint64_t *bytes, struct err *err)
    HA_MUST_CHECK;

/* What links lead to, such as tablespaces and pg_wal, becomes part of the copy. WAL that no
 * recovery would read does not. */
int copy_data(const char *from, const char *to, uint64_t *bytes, struct err *err) HA_MUST_CHECK;

/* A file or a directory. */
int copy_sync(const char *path, struct err *err) HA_MUST_CHECK;

#endif
