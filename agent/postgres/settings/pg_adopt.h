/*
 * pg_adopt.h - what the configuration files of a data directory say of settings that the agent
 * gives as well.
 *
 * The agent's file is included last, and its command line outranks all files. A database from
 * before the agent may not work without its preloaded libraries, its wal_level or its slots, so
 * these are only ever added to. The files are read here: `postgres -C` would cost each start one
 * program for each setting, and would answer with the agent's own values.
 *
 * Blocks for files of some kilobytes. What cannot be read is skipped: PostgreSQL names it.
 */
#ifndef HA_POSTGRES_PG_ADOPT_H
#define HA_POSTGRES_PG_ADOPT_H

#include <stdbool.h>

#include "agent/postgres/settings/pg_sizes.h"

struct pg_text;
struct postgres;

#define PG_WAL_KEEP_DEFAULT "512MB"

/* As the server has them, from whichever source. */
struct pg_wal_terms {
    uint64_t keep_bytes; /* wal_keep_size */
    uint64_t max_bytes;  /* max_wal_size */
    bool has_slot_limit; /* an operator has given max_slot_wal_keep_size */
};

struct pg_adopted {
    bool is_logical; /* wal_level */
    unsigned long max_wal_senders;
    unsigned long max_replication_slots;
    unsigned long max_connections; /* also by POSTGRESQL_CONF or ALTER SYSTEM */
    bool has_reserve;        /* one of them, or a file, says how many connections are reserved */
    bool needs_cron_workers; /* pg_cron is loaded, and nobody says how its jobs connect */
    struct pg_sizes sizes;
    unsigned statistics_given; /* see pg_query_stats_take_line() */
    bool preloads_statistics;  /* the files list pg_stat_statements in shared_preload_libraries */
    bool lists_libraries;      /* postgresql.conf has a shared_preload_libraries */
    struct pg_wal_terms wal;
};

/* Before a start. Warns of settings that the agent's defaults replace. */
void pg_adopt_read(struct postgres *pg);

/* Reads `wal` alone again, which a reload can change. */
void pg_adopt_read_wal(struct postgres *pg);

/* Adds the list for shared_preload_libraries: ha_fence, those of POSTGRESQL_CONF, those of the
 * files, and that of pg_query_stats.h. */
void pg_adopt_add_libraries(const struct postgres *pg, struct pg_text *out);

void pg_adopt_init(struct postgres *pg);

#endif
