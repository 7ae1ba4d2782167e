/*
 * state_check.h - what always holds in a replicated state. apply_check.h: over a command.
 *
 * apply.c keeps all of it whatever the log contains, so a state that was whole stays whole. A
 * state that comes from a disk or from another member is judged by state_fault() first, and is
 * refused: only what this program itself did wrong is asserted.
 *
 * A row that is made stricter refuses what an older version has stored, at every start. Let apply.c
 * keep it for one version before it is asked for here.
 *
 * Pure: no clock, no memory.
 */
#ifndef HA_STORE_STATE_CHECK_H
#define HA_STORE_STATE_CHECK_H

#include "store/state/state.h"

/* What is wrong with a state that was read or received, as a sentence; NULL when it is whole. */
const char *state_fault(const struct state *state);

/* Asserts the same of a state that this program made. */
void check_state(const struct state *state);

/* Why `later` cannot be what `n_entries` more entries of the log have made of `state`, or NULL. */
const char *
state_succession_fault(const struct state *state, const struct state *later, uint64_t n_entries);

#endif
