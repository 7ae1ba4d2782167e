/*
 * apply_recover.h - what an operator's force does to the replicated state
 * (docs/internals/protocol.md, 7).
 *
 * Called by apply.c alone.
 */
#ifndef HA_STORE_APPLY_RECOVER_H
#define HA_STORE_APPLY_RECOVER_H

#include "store/commands/command.h"

/* Reigns that the others may have had unheard of here: their numbers stay theirs. */
#define RECOVER_REIGN_GAP 1000

int apply_recover(struct state *state, const struct command *command);

/* Ends the reign, and makes a member's timeline the newest recorded one. It appoints nobody and
 * frees no promise: the next reign is chosen and opened like any other. */
int apply_accept(struct state *state, const struct command *command);

/* After every command. HA_SYNC counts again once a standby has caught up and enough members are
 * listed for HA_SYNC_COUNT. That holds under each mode, because the survivor's environment may
 * declare a stricter one as soon as the log works again. */
void recover_end_suspension(struct state *s);

#endif
