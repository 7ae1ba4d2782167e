/*
 * pg_slots_room.h - gives up the WAL that a member's slot holds before the disk fills.
 */
#ifndef HA_POSTGRES_PG_SLOTS_ROOM_H
#define HA_POSTGRES_PG_SLOTS_ROOM_H

#include "agent/core/io/pg_slots.h"

struct pg_session;
struct postgres;

/* Begins as zeroes, but for the first three. */
struct slots_room {
    struct postgres *pg;
    struct pg_session *session;
    const struct pg_slots *wish;
    uint64_t at_ms;
    uint64_t needs_at_ms; /* the next question about the WAL that must stay */
    uint64_t oldest_lsn;  /* no member's slot is behind it; 0 = not known */
    uint64_t asked_lsn;   /* the server's position at that answer */
    struct {
        char address[HA_ADDRESS_MAX]; /* "" = a free place */
        uint64_t lsn;                 /* the member is whole again when it has this */
    } given_up[HA_MEMBERS_MAX];
};

/* How much WAL a member's slot may hold now, unless the operator's settings allow more. */
uint64_t slots_room_bytes(const struct postgres *pg);

/* With a server that is up. */
void slots_room_care(struct slots_room *room);

#endif
