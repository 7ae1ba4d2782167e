/*
 * pg_recovery.h - how fast a starting server replays its WAL, and how much is left.
 *
 * The position is from the pulse page. PostgreSQL does not know where its WAL ends before it gets
 * there, so the rest is counted in whole segments of pg_wal, on the timeline that is replayed.
 */
#ifndef HA_POSTGRES_PG_RECOVERY_H
#define HA_POSTGRES_PG_RECOVERY_H

struct postgres;

/* As a part: see pg_parts.h. */
void pg_recovery_open(struct postgres *pg);
void pg_recovery_start(struct postgres *pg);
void pg_recovery_close(struct postgres *pg);

#endif
