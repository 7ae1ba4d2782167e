/*
 * apply_level.h - the part of apply.c that is about levels (base/level.h).
 */
#ifndef HA_STORE_APPLY_LEVEL_H
#define HA_STORE_APPLY_LEVEL_H

#include <stdbool.h>

#include "store/commands/command.h"
#include "store/state/state.h"

/*
 * Notes which level a member speaks. False, and nothing is noted, when it is below the one in
 * force: such a member cannot read what the others write. 0 = it did not say.
 */
bool apply_register_level(struct state *state, struct member *member, uint8_t level);

/* Raises the level in force: refused while a member is not on record with it, or it is held. */
int apply_level(struct state *state, const struct command *command);

int apply_level_wish(struct state *state, const struct command *command);

#ifdef HA_TEST_NEXT_LEVEL
int apply_next(struct state *state, const struct command *command);
#endif

#endif
