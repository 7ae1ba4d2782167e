/*
 * apply_site.h - the commands of a cluster that follows another one (site.h): what
 * they do, and what must hold after them. For apply.c and apply_check.c.
 */
#ifndef HA_STORE_APPLY_SITE_H
#define HA_STORE_APPLY_SITE_H

#include "store/commands/command.h"

/* For COMMAND_SITE and COMMAND_FOLLOWED. */
int apply_site(struct state *state, const struct command *command);

/* After any command that was accepted. */
void check_site(const struct state *a, const struct command *c, const struct state *b);

#endif
