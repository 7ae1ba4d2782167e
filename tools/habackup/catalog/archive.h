/*
 * archive.h - reads the names in a WAL archive into a catalog, as far as they are needed.
 *
 * Over SFTP each listed file costs a round trip, and two weeks have 20,000. So the archive is
 * listed one directory at a time, each with 4 GB of one timeline. One archive is open at a time.
 */
#ifndef HA_HABACKUP_ARCHIVE_H
#define HA_HABACKUP_ARCHIVE_H

#include "tools/habackup/catalog/catalog.h"

#define ARCHIVE_PATH_MAX 256

/* The archive of that backup, still without segments. */
int archive_open(struct catalog *c, const struct catalog_backup *of, struct err *err) HA_MUST_CHECK;

/* Adds at least the segments between those positions; once a history is read, only its own. */
int
archive_load(struct catalog *c, uint64_t from_lsn, uint64_t to_lsn, struct err *err) HA_MUST_CHECK;

/* Reads the history of `timeline`. With 0 that is the newest one that has WAL, and the last
 * segments of all timelines are added. */
int archive_follow(struct catalog *c, uint32_t timeline, struct err *err) HA_MUST_CHECK;

/* catalog_walk(), after all segments from that backup on have been added. */
int archive_walk(struct catalog *c,
                 const struct catalog_backup *from,
                 uint64_t until_lsn,
                 struct catalog_walk *out,
                 struct err *err) HA_MUST_CHECK;

/* Where the archive has a segment that was added; false if none has that name. */
bool archive_path(const char *segment, char out[ARCHIVE_PATH_MAX]);

#endif
