/*
 * move_order.h - what hactl members move tells an agent: the body of POST /hawser/move.
 *
 * The agent keeps that body in a file until its next start has carried it out.
 */
#ifndef HA_API_MOVE_ORDER_H
#define HA_API_MOVE_ORDER_H

#include "store/state/move.h"

struct move_order {
    uint64_t id;     /* of the member that is meant */
    uint64_t source; /* the member whose log goes on; 0 = only stop, and wait for the rest */
    uint64_t start;  /* the start of the agent whose log was compared */
    uint64_t term;   /* above that of every log that was compared */
    struct move move;
};

int move_order_parse(const char *text, size_t len, struct move_order *out, struct err *err)
    HA_MUST_CHECK;

#endif
