/*
 * listing.h - members that were declared by a command instead of by environments (level 6).
 *
 * Environments cannot follow such a change without a restart. So from the first one on, what an
 * environment says of members and primary does not count: docs/internals/protocol.md, section 2.
 */
#ifndef HA_STORE_LISTING_H
#define HA_STORE_LISTING_H

#include "store/state/state.h"

/* Gives `d` the members of `from`. */
void listing_copy(struct declaration *d, const struct declaration *from);

/* The digest of that part of an environment's declaration which counts. */
uint64_t listing_digest(const struct state *state, const struct declaration *environment);

/* Which of the two says who the members are to be. */
const struct declaration *listing_in_force(const struct state *state,
                                           const struct declaration *environment);

/* What would be declared with the members of `list`. Its primary counts only if the declared one
 * cannot be the primary among them. */
struct declaration listing_result(const struct state *state, const struct declaration *list);

#endif
