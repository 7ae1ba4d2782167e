/*
 * hold.h - Pgpool's part in planned work: a hold of the primary, the drain of a standby, and the
 * gateway's own stop. In each, sessions end between two transactions. Decision 21
 *
 * Clock: clock_ms().
 */
#ifndef HA_HAPOOL_PGPOOL_HOLD_H
#define HA_HAPOOL_PGPOOL_HOLD_H

#include "tools/hapool/pgpool/pgpool.h"

#define HOLD_LOOK_MS 10

/* Begins as zeroes, with both admissions opened. */
struct pgpool_hold {
    struct admission usual;
    struct admission read;
    int64_t ended_at; /* logins wait on, until Pgpool has the new primary; 0 = they do not */
};

/* Holds or releases logins, and asks sessions to end. Fills in `wake` what the agents are to hear.
 * True while it must be called every HOLD_LOOK_MS. */
bool pgpool_hold_follow(struct pgpool_hold *hold,
                        const struct hapool_config *config,
                        const struct hapool_fact *fact,
                        const struct read_plan *reads,
                        struct hapool_wake *wake);

/* Pgpool has the primary: the logins that waited for that go on. */
void pgpool_hold_settle(struct pgpool_hold *hold);

#endif
