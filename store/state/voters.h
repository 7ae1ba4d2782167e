/*
 * voters.h - who counts in a quorum. See decision 46.
 *
 * Database members and witnesses vote. A reader has the log and a PostgreSQL, and no part in any
 * quorum: not of Raft, not of a lease, not of a commit. It holds no reign.
 *
 * Pure: no clock, no memory.
 * Errors: none; every input is a valid input.
 */
#ifndef HA_STORE_VOTERS_H
#define HA_STORE_VOTERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/state/state.h"

/* Members of this kind run a PostgreSQL. */
bool kind_has_database(uint8_t kind);

/* It is one of the voters in force / of those before the change that is under way. */
bool member_votes(const struct member *member);
bool member_voted(const struct state *state, const struct member *member);

/* A reader, also by the members before the change that is under way: no quorum needs it. */
bool member_only_reads(const struct member *member);

/* How many voters are in force. */
size_t state_count_voters(const struct state *state);

size_t declaration_count_voters(const struct declaration *d);

/* It lists that address as a reader's. */
bool declaration_lists_reader(const struct declaration *d, const char *address);

/* With a vote or as a reader: a force can make that member the primary. */
bool declaration_lists_database(const struct declaration *d, const char *address);

/* False where it has readers and that level has none. */
bool declaration_fits_level(const struct declaration *d, uint8_t level);

#endif
