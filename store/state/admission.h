/*
 * admission.h - the keys of the members, and the addresses that an operator has expelled.
 *
 * Both are in the state from level 2 on. Decision 20 says what they protect.
 */
#ifndef HA_STORE_ADMISSION_H
#define HA_STORE_ADMISSION_H

#include "base/err.h"
#include "store/state/state.h"

bool member_key_is_set(const struct member_key *key);
bool member_key_equals(const struct member_key *a, const struct member_key *b);

bool admission_is_expelled(const struct state *state, const char *address);
size_t admission_count_expelled(const struct state *state);

/* True when the address is to be a member's: it is declared, and not expelled. */
bool admission_wants(const struct state *state, const char *address);

/* The same, and not as a reader. */
bool admission_wants_voter(const struct state *state, const char *address);

/* HA_EREFUSED if that address cannot be expelled. */
int admission_expel_fault(const struct state *state, const char *address, struct err *err);

/* Afterwards the address is not expelled. */
void admission_readmit(struct state *state, const char *address);

/* For an address in which admission_expel_fault() finds none. */
void admission_expel(struct state *state, const char address[HA_ADDRESS_MAX]);

#endif
