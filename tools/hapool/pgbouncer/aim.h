/*
 * aim.h - where each of the PgBouncers should lead, and whether its clients wait. No I/O.
 *
 * A set of nodes has a bit for each index of hapool_config.nodes.
 */
#ifndef HA_HAPOOL_PGBOUNCER_AIM_H
#define HA_HAPOOL_PGBOUNCER_AIM_H

#include "tools/hapool/hapool.h"

enum aim_side { AIM_WRITE = 0, AIM_READ, AIM_SESSION, AIM_SIDES };

struct aim {
    uint32_t hosts;   /* where new server connections go; empty only while clients wait */
    uint32_t gone;    /* connections to these are dropped, whatever runs on them */
    bool is_paused;   /* clients wait */
    unsigned wait_ms; /* for so long at most */
};

/* Begins as zeroes. */
struct aims {
    struct aim of[AIM_SIDES];
    uint64_t hold_id; /* the hold that is obeyed; 0 = none */
    uint32_t primary; /* as last heard */
    uint32_t standbys;
    uint32_t unfit;
    uint32_t draining;   /* their readers finish their transactions, and begin none */
    unsigned hold_ms;    /* what holds add to the time that a client may wait */
    int64_t released_at; /* when the last hold ended */
};

/* `now` in ms. While nothing is known of the cluster, the last primary stays: if it has lost the
 * role, its fence refuses writes. */
void aim_update(struct aims *aims,
                const struct hapool_config *config,
                const struct hapool_fact *fact,
                int64_t now);

/* 0 = the gateway has no such process. */
uint16_t aim_port(const struct hapool_config *config, enum aim_side side);

#define AIM_LIST_MAX (HAPOOL_NODES_MAX * HAPOOL_ADDRESS_MAX)

/* The addresses of a set, between commas. */
void aim_list(const struct hapool_config *config, uint32_t nodes, char out[AIM_LIST_MAX]);

/* The set of the node with that address, however it is written; empty for a stranger. */
uint32_t aim_node(const struct hapool_config *config, const char *address);

#endif
