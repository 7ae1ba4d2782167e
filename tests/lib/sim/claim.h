/*
 * claim.h - what the peer link would have found out about the sender of a simulated message.
 */
#ifndef HA_TESTS_SIM_CLAIM_H
#define HA_TESTS_SIM_CLAIM_H

#include <string.h>

#include "tests/lib/sim/sim.h"

static inline struct claim
claim_of(const struct sim_node *n, const struct sim_event *e, uint64_t id)
{
    const struct sim_node *there = &n->sim->nodes[e->from];
    struct claim claim = {.id = id, .place = CLAIM_UNKNOWN};

    memcpy(claim.key.bytes, &e->key, sizeof e->key);
    if (there->is_on && n->sim->cut[n->self][e->from] == 0 &&
        memcmp(there->config.key.bytes, claim.key.bytes, HA_KEY_BYTES) == 0) {
        claim.place = CLAIM_THERE;
    }
    return claim;
}

#endif
