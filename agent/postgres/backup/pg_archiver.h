/*
 * pg_archiver.h - does the archiver of this server get rid of its files?
 *
 * It looks at pg_wal/archive_status in the thread pool, and opens a session only when the same file
 * has waited at two looks. Then pg_stat_archiver says whether the last attempt failed. A command
 * that hangs never fails, so a file that has waited for HA_BACKUP_WAL_MAX_AGE counts as well.
 *
 * Functions of a part: see pg_parts.h.
 */
#ifndef HA_POSTGRES_PG_ARCHIVER_H
#define HA_POSTGRES_PG_ARCHIVER_H

#include <stdint.h>

struct postgres;

struct pg_stall {
    int64_t since_s;   /* when the first waiting file was finished; 0 = no failure has lasted */
    uint64_t rate;     /* bytes of WAL a second since the archiver fails */
    const char *cause; /* habackup's sentence; "" = it has said none */
};

struct pg_stall pg_archiver_stall(const struct postgres *pg);

void pg_archiver_open(struct postgres *pg);
void pg_archiver_on_look(struct postgres *pg);
void pg_archiver_stop(struct postgres *pg);
void pg_archiver_close(struct postgres *pg);

#endif
