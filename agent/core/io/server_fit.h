/*
 * server_fit.h - how the settings of this member's server fit its machine and its clients.
 *
 * Filled by agent/postgres and read by the findings. No rule acts on it. All is zero while the
 * server has not listed its settings.
 */
#ifndef HA_CORE_SERVER_FIT_H
#define HA_CORE_SERVER_FIT_H

#include <stdbool.h>
#include <stddef.h>

#define SERVER_MISFITS_MAX 8

struct server_misfit {
    char name[32];
    char value[24];
    char why[160];     /* completes "with NAME=VALUE ..." */
    bool is_for_reads; /* it matters only on a standby that serves reads */
};

struct server_fit {
    unsigned long max_connections;
    unsigned long next_max_connections; /* after a restart */
    unsigned long reserved_connections;
    bool is_altered; /* ALTER SYSTEM has set max_connections */
    size_t n_misfits;
    struct server_misfit misfits[SERVER_MISFITS_MAX];
};

#endif
