/*
 * pg_variables.h - the variables that reach agent/postgres as they were read, also while it runs.
 *
 * dev/variables makes this from the rows of variables.def that have POSTGRES().
 */
#ifndef HA_CONFIG_PG_VARIABLES_H
#define HA_CONFIG_PG_VARIABLES_H

#include <stdbool.h>
#include <stdint.h>

/* HA_DIVERGED */
enum pg_diverged_choice {
    PG_DIVERGED_OFF,
    PG_DIVERGED_WAL,
    PG_DIVERGED_DATA,
    PG_DIVERGED_AUTO,
    PG_DIVERGED_ACKNOWLEDGED,
};

struct pg_variables {
    uint16_t source_port;         /* HA_SOURCE_PORT */
    bool has_query_statistics;    /* POSTGRESQL_QUERY_STATISTICS */
    char role_secrets_dir[256];   /* HA_ROLE_SECRETS_DIR */
    bool is_local_trusted;        /* HA_LOCAL_AUTH */
    uint64_t clone_rate;          /* HA_CLONE_RATE */
    uint32_t keep_old;            /* HA_KEEP_OLD */
    uint8_t diverged;             /* HA_DIVERGED */
    uint64_t diverged_max;        /* HA_DIVERGED_MAX */
    bool has_only_failover_slots; /* HA_FAILOVER_SLOTS */
    bool has_supplied_settings;   /* HA_RESTORE_SETTINGS */
};

#endif
