/*
 * defaults.h - the values of HA_SYNC and HA_FAILOVER where the owner has chosen none (level 10).
 *
 * An environment that leaves them out declares `off` and `declared`, and says that they are unset.
 * The state computes the real values from the members, so a cluster that grows needs no edit. Only
 * the list of members and their tags can weaken a default; a member that is down cannot.
 * docs/internals/protocol.md, section 2.
 *
 * Pure.
 */
#ifndef HA_STORE_DEFAULTS_H
#define HA_STORE_DEFAULTS_H

#include "store/state/state.h"

#define PINS_BY_MEMBERS (PIN_BIT(PIN_SYNC) | PIN_BIT(PIN_FAILOVER))

/* What the defaults depend on. Readers do not count. */
struct member_counts {
    unsigned n_voters;
    unsigned n_databases;
    unsigned n_nosync; /* databases whose tags forbid them to confirm commits */
};

/* Of the members that `d` lists. `s` knows their tags, and may be NULL. */
struct member_counts defaults_count(const struct state *s, const struct declaration *d);

/* The strongest mode with which writes continue after the loss of any one member. */
uint8_t defaults_sync(struct member_counts counts);

/* `sync` is the mode that the cluster uses, whether the owner has chosen it or not. */
uint8_t defaults_failover(struct member_counts counts, uint8_t sync);

/* defaults_sync() for `d`, but `on` in the place of `quorum` until the standbys have caught up. */
uint8_t defaults_sync_now(const struct state *s, const struct declaration *d);

#endif
