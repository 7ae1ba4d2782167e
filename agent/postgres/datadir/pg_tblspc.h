/*
 * pg_tblspc.h - the directories of tablespaces, which lie outside of the data directory.
 *
 * A copy's tablespaces are made beside the ones that are there, each in a directory of its own
 * below the tablespace's ("hawser.XXXXXXXX"), so that the data that are replaced stay whole.
 * Where pg_wal is a link, the directory that it leads to is treated in the same way.
 *
 * Blocks: for a job's thread.
 */
#ifndef HA_POSTGRES_PG_TBLSPC_H
#define HA_POSTGRES_PG_TBLSPC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "agent/postgres/common/pg_limits.h"
#include "base/err.h"

struct postgres;

/* The directory that a person made for the tablespace which a member has at `location`. */
void pg_tblspc_base(const char *location, char out[PG_PATH_MAX]);

/* Where a copy's tablespace goes, that the source has at `location`; makes the directory above. */
int pg_tblspc_side(const struct postgres *pg,
                   const char *location,
                   uint32_t tag,
                   char out[PG_PATH_MAX],
                   struct err *err) HA_MUST_CHECK;

/*
 * Remembers in a side directory where a tablespace of its copy is being made, as a data directory
 * does, until the copy is whole. pg_basebackup writes its own links last: of a copy that was cut
 * short nobody else knows where its tablespaces are.
 */
int pg_tblspc_note(const struct postgres *pg, const char *side, const char *target, struct err *err)
    HA_MUST_CHECK;
void pg_tblspc_forget(const char *side);

/* Where pg_wal of that data directory leads; false and "" when it is no link. */
bool pg_tblspc_wal_link(const char *data, char out[PG_PATH_MAX]);

/* What of that data directory, with its tablespaces and its WAL, lies on a device: in bytes. */
uint64_t pg_tblspc_used(const struct postgres *pg, const char *data, dev_t dev);

/* Refuses a rewind of PGDATA that would take along, or remove, what is not of its tablespaces. */
int pg_tblspc_check_rewind(const struct postgres *pg, struct err *err) HA_MUST_CHECK;

/*
 * Removes what the tablespaces of that data directory hold, but for those that `live` ones use.
 * Other servers may have theirs in the same place, and pg_upgrade leaves the one of before there.
 */
void pg_tblspc_release(const struct postgres *pg,
                       const char *data,
                       const char *const live[],
                       size_t n_live);

#endif
