/*
 * unlogged_facts.h - the unlogged tables of a primary, and the order to make them logged.
 *
 * Memory: plain data.
 */
#ifndef HA_CORE_UNLOGGED_FACTS_H
#define HA_CORE_UNLOGGED_FACTS_H

#include <stdint.h>

#define UNLOGGED_BYTES_MAX (UINT64_C(100) << 20) /* that one switchover converts */
#define UNLOGGED_NAMES_MAX 96

/* The tables are to be logged for as long as `id` is not 0, and unlogged again afterwards. */
struct unlogged_wish {
    uint32_t id;
    uint32_t most_ms;
    uint64_t most_bytes;
};

/* Names are "a, b", or "a, ..." if there are more; "" = none. Not said: all zero. */
struct unlogged_facts {
    uint64_t bytes;                    /* that a switchover would convert */
    char stranded[UNLOGGED_NAMES_MAX]; /* these have rows, and a switchover cannot convert them */
    char emptied[UNLOGGED_NAMES_MAX];  /* lately, by a promotion or a crash of this server */
    uint64_t emptied_s;                /* Unix time */
    uint32_t answered; /* not sent: the last wish for which all that is possible was done */
};

#endif
