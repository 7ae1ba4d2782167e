/*
 * apply_upgrade.h - COMMAND_UPGRADE: the steps of a major upgrade.
 *
 * One entry of the log decides between the old data and the new: SWITCH and UNDO of one attempt
 * exclude each other, and the end of the reign counts as UNDO. docs/internals/invariants.md,
 * INV-12.
 *
 * Pure: no clock, no memory.
 */
#ifndef HA_STORE_APPLY_UPGRADE_H
#define HA_STORE_APPLY_UPGRADE_H

#include "store/commands/command.h"

/* HA_OK, also for a step that was made before, or HA_EREFUSED. */
int apply_upgrade(struct state *state, const struct command *command);

#endif
