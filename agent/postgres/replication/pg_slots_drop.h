/*
 * pg_slots_drop.h - a running server gives up the slots of users just before they fill its disk.
 */
#ifndef HA_POSTGRES_PG_SLOTS_DROP_H
#define HA_POSTGRES_PG_SLOTS_DROP_H

#include "agent/postgres/replication/pg_surplus.h"

struct lost_slots;
struct pg_session;

/* Begins as zeroes, but for the first three. */
struct slots_drop {
    struct postgres *pg;
    struct pg_session *session; /* its own, because a checkpoint may take long */
    struct lost_slots *lost;
    uint64_t at_ms;
    struct surplus surplus; /* of the question that is under way */
};

/* With a server that is up. */
void slots_drop_care(struct slots_drop *drop);

#endif
