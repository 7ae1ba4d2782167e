/*
 * hold_facts.h - what a gateway that can hold its clients, a pooler, tells an agent.
 */
#ifndef HA_CORE_HOLD_FACTS_H
#define HA_CORE_HOLD_FACTS_H

#include <stdint.h>

#define POOLERS_MAX 32
#define POOLER_NAME_MAX 64

#define PAUSE_MS_MAX 30000 /* of HA_PAUSE_MS: with it, an agent's stop fits its grace period */
#define HOLD_WORK_MS 30000 /* after HA_PAUSE_MS: for the stop, and the promotion or the start */

enum pooler_says {
    POOLER_HERE = 0, /* its stream is open; of a hold it has said nothing */
    POOLER_BUSY,     /* it holds new transactions back; older ones still run */
    POOLER_OVERDUE,  /* the same, and its other clients should not wait for those any longer */
    POOLER_QUIET,    /* none runs */
    POOLER_GONE,     /* its stream has ended */
};

struct pooler_word {
    char name[POOLER_NAME_MAX];
    uint8_t says;      /* enum pooler_says */
    uint64_t hold_id;  /* of BUSY, OVERDUE and QUIET */
    bool takes_notice; /* of HERE: it answers a notice, which is optional in the HTTP API */
};

#endif
