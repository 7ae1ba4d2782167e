/*
 * claim.h - who the sender of a message says it is, and what the link has found out about it.
 */
#ifndef HA_CORE_CLAIM_H
#define HA_CORE_CLAIM_H

#include "store/state/state.h"

/* How the sender relates to the agent that answers when its address is dialled. */
enum claim_place {
    CLAIM_THERE = 0, /* both have the same key */
    CLAIM_ELSEWHERE, /* it is another one */
    CLAIM_UNKNOWN,   /* nobody has shown a key there */
};

struct claim {
    uint64_t id;           /* that the message names as its sender's; 0 = none */
    struct member_key key; /* that the sender has proved to have; none: a program of level 1 */
    uint8_t place;         /* enum claim_place */
};

#endif
