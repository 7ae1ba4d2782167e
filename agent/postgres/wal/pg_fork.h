/*
 * pg_fork.h - the segment in which a timeline begins is whole up to that point.
 *
 * A standby receives that segment again from its beginning, under the new timeline's name, and
 * recovery prefers that file. If the stream broke before the fork, the file hides WAL that was
 * confirmed already (decision 53).
 */
#ifndef HA_POSTGRES_PG_FORK_H
#define HA_POSTGRES_PG_FORK_H

#include "base/err.h"

struct postgres;

/*
 * While no WAL receiver runs: completes such files from those of the timelines before. Blocks for
 * small files; where one is incomplete, until up to a segment is written and synced. HA_EIO when
 * such a file cannot be read or written.
 */
int pg_fork_complete_segments(struct postgres *pg, struct err *err) HA_MUST_CHECK;

#endif
