/*
 * pg_rounds.h - when a part that keeps something in the catalogs of a primary looks at them.
 *
 * A round is due once for each time that the server is a primary, when the pulse page has counted
 * a change, and with growing pauses while rounds fail. Between rounds there is no session.
 *
 * Memory: plain data; all zero is the beginning.
 */
#ifndef HA_POSTGRES_PG_ROUNDS_H
#define HA_POSTGRES_PG_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>

#include "fence/pulse_layout.h"

struct postgres;

struct pg_rounds {
    struct pulse_changes changes; /* when the last round began */
    struct pulse_changes newest;
    uint64_t first_change_ms; /* since the last round began */
    uint64_t last_change_ms;
    uint64_t free_at_ms; /* no round begins earlier */
    unsigned n_failures; /* rounds in a row */
    bool is_current;     /* the part clears it when it wants a round */
    bool has_failed;     /* the part sets it when a step of the round fails */
};

/* With every look at the server, also during a round. */
void pg_rounds_on_look(struct pg_rounds *rounds, const struct postgres *pg);

bool pg_rounds_is_due(const struct pg_rounds *rounds, const struct postgres *pg);
void pg_rounds_begin(struct pg_rounds *rounds, const struct postgres *pg);
void pg_rounds_end(struct pg_rounds *rounds, const struct postgres *pg);

#endif
