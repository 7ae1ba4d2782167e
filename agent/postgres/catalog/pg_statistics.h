/*
 * pg_statistics.h - gives autovacuum its work back after a promotion, a crash or an upgrade.
 *
 * Autovacuum chooses tables by counters that are not replicated, and that a crash resets. ANALYZE
 * counts the dead rows of a table again. It restores neither the count of inserted rows nor the
 * counters of a TOAST table, so those tables are vacuumed.
 *
 * PostgreSQL records when it last analyzed and vacuumed each table, so an interrupted run continues
 * without any state of its own.
 */
#ifndef HA_POSTGRES_PG_STATISTICS_H
#define HA_POSTGRES_PG_STATISTICS_H

struct postgres;

void pg_statistics_init(struct postgres *pg);
void pg_statistics_start(struct postgres *pg);
void pg_statistics_on_look(struct postgres *pg);

/* pg_upgrade carries no counters over, and its data begin on the first timeline. */
void pg_statistics_on_upgraded(struct postgres *pg);

void pg_statistics_stop(struct postgres *pg);

#endif
