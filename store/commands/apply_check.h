/*
 * apply_check.h - what always holds over a command of the log: docs/internals/protocol.md, section
 * 2.
 *
 * apply.c keeps all of it from any state that state_fault() takes, whatever the command says: a
 * violation is a defect of this program. A new kind of command says here what it may change.
 *
 * Pure: no clock, no memory.
 */
#ifndef HA_STORE_APPLY_CHECK_H
#define HA_STORE_APPLY_CHECK_H

#include "store/commands/command.h"

/* Asserts that the command changed only what such a command changes, moved nothing back, and
 * changed nothing at all when it was refused (`rc` is not HA_OK). */
void check_applied(const struct state *before,
                   const struct command *command,
                   const struct state *after,
                   int rc);

#endif
