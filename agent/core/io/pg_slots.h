/*
 * pg_slots.h - for which members the local PostgreSQL keeps a physical replication slot.
 *
 * The core says it with EFFECT_PG_SLOTS; agent/postgres makes what is missing, moves them up on a
 * standby, and drops the agent's other ones.
 *
 * Memory: plain data.
 */
#ifndef HA_CORE_PG_SLOTS_H
#define HA_CORE_PG_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/pg_facts.h"
#include "store/state/state.h"

struct pg_slots {
    bool is_nothing_to_copy;         /* the primary says that no user has a slot there */
    uint32_t slots_sum;              /* of the primary's: see struct pg_facts */
    struct pg_unarchived unarchived; /* as the newest primary has said it: that WAL is kept too */
    char primary[HA_ADDRESS_MAX];    /* whose users' slots a cascaded standby copies; else "" */
    uint64_t ttl_ms;                 /* HA_SLOT_TTL */
    uint32_t others_timeline;        /* the cluster's, if another member began it; else 0 */
    uint32_t n;
    struct {
        char address[HA_ADDRESS_MAX];
        uint64_t lsn; /* it has the cluster's WAL up to here; 0 = not known to be up and heard of */
        bool is_elsewhere; /* it is cascaded, and streams from another server than this one */
        bool is_reader;    /* it is never promoted */
        bool is_writer;    /* it began the cluster's timeline, and may have to be rewound */
    } at[HA_MEMBERS_MAX];
    char expelled[HA_EXPELLED_MAX][HA_ADDRESS_MAX]; /* what streams to them is ended; "" = none */
};

#endif
