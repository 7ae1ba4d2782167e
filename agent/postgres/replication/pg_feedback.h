/*
 * pg_feedback.h - suspends a standby's feedback when it has held back vacuum for too long.
 */
#ifndef HA_POSTGRES_PG_FEEDBACK_H
#define HA_POSTGRES_PG_FEEDBACK_H

#include <stdint.h>

struct pg_session;
struct postgres;

/* Begins as zeroes, but for the first two. */
struct feedback {
    struct postgres *pg;
    struct pg_session *session;
    uint64_t asked_ms;
};

/* With a server that is up. `slot_ttl_ms` is HA_SLOT_TTL. */
void feedback_care(struct feedback *feedback, uint64_t slot_ttl_ms);

#endif
