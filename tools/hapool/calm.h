/*
 * calm.h - what a gateway answers while the primary's agent waits for its transactions. No I/O.
 *
 * A hold makes all clients wait for the slowest transaction. So the agent first gives notice, and
 * holds nobody until each gateway has found a calm moment.
 *
 * Clock: passed in, in ms.
 */
#ifndef HA_HAPOOL_CALM_H
#define HA_HAPOOL_CALM_H

#include "tools/hapool/hapool.h"

#define CALM_LOOK_MS 20
#define CALM_YOUNG_MS 250    /* a transaction of this age will probably end in a moment */
#define CALM_OVERDUE_MS 1200 /* with the switchover itself, held clients wait less than 2 s */

/* Begins as zeroes. */
struct calm {
    uint64_t notice_id; /* of the notice in force, or of the one before the hold; 0 = none */
    int64_t noticed_at;
    bool is_reached;
    uint64_t hold_id;
    int64_t held_at;
};

/* Takes each new fact. True while a calm moment is awaited. */
bool calm_follow(struct calm *calm, const struct hapool_fact *fact, int64_t now);

/* `oldest` is when the oldest running transaction began; 0 = none runs. */
void calm_look(struct calm *calm, const struct hapool_fact *fact, int64_t oldest, int64_t now);

/* The transactions that still run in a hold are no reason to hold the other clients any longer. A
 * gateway that `is_patient` says so only if a transaction has outlasted the notice, too. */
bool calm_is_overdue(const struct calm *calm, bool is_patient, int64_t now);

#endif
