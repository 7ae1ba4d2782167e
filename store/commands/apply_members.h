/*
 * apply_members.h - the commands that say who the members are. For apply.c alone.
 *
 * Each returns HA_OK, or HA_EREFUSED and has changed nothing.
 */
#ifndef HA_STORE_APPLY_MEMBERS_H
#define HA_STORE_APPLY_MEMBERS_H

#include "store/commands/command.h"
#include "store/state/state.h"

int apply_found(struct state *s, const struct command *c);
int apply_member_add(struct state *s, const struct command *c);
int apply_member_remove(struct state *s, const struct command *c);
int apply_member_replace(struct state *s, const struct command *c);
int apply_member_turn(struct state *s, const struct command *c);
int apply_settle(struct state *s, const struct command *c);

/* After any command: state_slots() ends behind the last entry in use. */
void apply_trim_slots(struct state *s);

#endif
