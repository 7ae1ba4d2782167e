/*
 * pg_history.h - timeline history files in a data directory's pg_wal.
 *
 * No two promotions may begin timelines of one number: nothing tells them apart afterwards, and a
 * standby that has WAL of the one would stream on from the other (decision 10).
 * PostgreSQL takes the first number for which it finds no history file, so numbers are skipped
 * by files that name no parent. Its walreceiver asks for the file of each number up to its
 * upstream's, and stops when one is missing there; so a server must have them all.
 *
 * Blocks for small files.
 */
#ifndef HA_POSTGRES_PG_HISTORY_H
#define HA_POSTGRES_PG_HISTORY_H

#include <stdint.h>

#include "base/err.h"

#define PG_TIMELINES_AHEAD 64 /* that a standby may have received without a restartpoint */

struct pg_facts;
struct postgres;

/*
 * Where that timeline comes from, by its history file, as PostgreSQL takes it: one without a file
 * has no parent. A file that cannot be read leaves lineage 0.
 */
void pg_history_read(const char *pgdata, uint32_t timeline, struct pg_facts *facts);

/*
 * Makes files for the numbers above `newest` and below `next` that have none, in the running
 * server's directory. They are synced later: what a crash takes, pg_history_complete() restores.
 */
int
pg_history_skip(struct postgres *pg, uint32_t newest, uint32_t next, struct err *err) HA_MUST_CHECK;

/*
 * Before a start of data on that timeline: makes the files of lower numbers that are missing, as in
 * a copy by pg_basebackup, which brings one. Those of its own ancestors hold what its own file
 * says of them; the others name no parent. HA_ECORRUPT when its own file is none.
 */
int pg_history_complete(struct postgres *pg, uint32_t timeline, struct err *err) HA_MUST_CHECK;

/*
 * Before a start as a standby: "latest" is the newest number with a file, so what a promotion that
 * died left above `timeline` would be followed. Trailing files that name no parent go; of those
 * above `known` every one, for nothing beyond it is the cluster's (0 = that is not known).
 */
void pg_history_forget(struct postgres *pg, uint32_t timeline, uint32_t known);

/*
 * Over SQL, nothing shows on which timeline a standby is that was started again and streams from
 * nobody: its control file names the one of its last restartpoint. Recovery reads a segment from
 * the newest timeline of its history that has a file for it; so what it has replayed beyond the
 * fork of a timeline, out of a segment of that timeline, is of that timeline. While the first
 * record behind the fork is not whole, the same holds for the received position.
 */
uint32_t
pg_history_timeline_of_wal(const char *pgdata, const struct pg_facts *f, uint64_t segment_bytes);

/* The standby receives that timeline, and has skipped the segment in which the timeline begins. */
bool pg_history_has_gap(const char *pgdata,
                        uint32_t timeline,
                        const struct pg_facts *f,
                        uint64_t segment_bytes);

#endif
