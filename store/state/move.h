/*
 * move.h - the members get other addresses: docs/internals/protocol.md, section 6.
 *
 * A member keeps its id, so reigns, promises and the synchronous set keep their meaning.
 *
 * Memory: plain data.
 */
#ifndef HA_STORE_MOVE_H
#define HA_STORE_MOVE_H

#include "base/err.h"
#include "store/state/state.h"

struct move {
    size_t n;
    struct move_row {
        uint64_t id;
        char from[HA_ADDRESS_MAX]; /* move_resolve() fills it in */
        char to[HA_ADDRESS_MAX];
    } rows[HA_MEMBERS_MAX];
};

/* Finds the recorded addresses. HA_EINVAL unless each member has one row and its own address. */
int move_resolve(struct move *move, const struct state *state, struct err *err) HA_MUST_CHECK;

/* The address of the member that was recorded at `address`; NULL if there was none. */
const char *move_target(const struct move *move, const char *address);

/* A member gets that address, and no member had it. What was said of its last owner is void. */
bool move_takes_over(const struct move *move, const char *address);

/* Changes every address in the state, by a resolved move. A second time changes nothing, if the
 * move is resolved again. */
void move_apply(const struct move *move, struct state *state);

#endif
