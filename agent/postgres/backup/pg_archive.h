/*
 * pg_archive.h - the next primary archives the WAL that the last one has left.
 *
 * With archive_mode = on, PostgreSQL's standbys take all WAL for archived. Here the primary says
 * what its archive lacks, and they keep that as theirs to archive (decision 15).
 */
#ifndef HA_POSTGRES_PG_ARCHIVE_H
#define HA_POSTGRES_PG_ARCHIVE_H

#include <stdint.h>

struct pg_unarchived;
struct postgres;

/* What the primary says. If it says nothing, its last word stays. */
void pg_archive_hear(struct postgres *pg, const struct pg_unarchived *unarchived);

/* From where a standby keeps WAL for the archive; UINT64_MAX = it keeps none. */
uint64_t pg_archive_kept_lsn(const struct postgres *pg);

/* Right before a promotion: the archiver that starts then finds all that is left. */
void pg_archive_inherit(struct postgres *pg);

/* As a part: see pg_parts.h. */
void pg_archive_open(struct postgres *pg);
void pg_archive_on_look(struct postgres *pg);
void pg_archive_stop(struct postgres *pg);
void pg_archive_close(struct postgres *pg);

#endif
