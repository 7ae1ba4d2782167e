/*
 * pg_query_stats.h - what hawser.query_statistics turns on: pg_stat_statements, and the log of slow
 * statements and lock waits. Its default is POSTGRESQL_QUERY_STATISTICS.
 *
 * Release 0.5.0 ignores both names, so they do not prevent a rollback.
 */
#ifndef HA_POSTGRES_PG_QUERY_STATS_H
#define HA_POSTGRES_PG_QUERY_STATS_H

#include <stdbool.h>

#define PG_QUERY_STATS_LIBRARY "pg_stat_statements"

struct pg_text;
struct postgres;

/* False if the server lacks the library, because it would not start with it. */
bool pg_query_stats_wants_library(const struct postgres *pg);

/* For each line of postgresql.conf. `given` collects the settings that must keep their value. */
void pg_query_stats_take_line(unsigned *given, const char *name);

/* `is_in_files` means that the data directory's own files preload the library. If the user preloads
 * it there or in the settings, Hawser never resets the statistics. */
void pg_query_stats_add_defaults(const struct postgres *pg,
                                 unsigned given,
                                 bool is_in_files,
                                 struct pg_text *text);

#endif
