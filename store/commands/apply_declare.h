/*
 * apply_declare.h - the part of apply.c that is about what environments and persons wish.
 */
#ifndef HA_STORE_APPLY_DECLARE_H
#define HA_STORE_APPLY_DECLARE_H

#include "store/commands/command.h"
#include "store/state/state.h"

/* Notes what a member's environment, the deploy job or a person declares; news is in force then. */
int apply_declare(struct state *state, const struct command *command);

/* Changes single settings of the declaration in force. */
int apply_settings(struct state *state, const struct command *command);

/* COMMAND_PINS: all pins are replaced. */
int apply_pins(struct state *s, const struct command *c);

#endif
