/*
 * apply_site.h - the commands of a cluster that follows another one (site.h): their bytes, what
 * they do, and what must hold after them. For command.c, apply.c and apply_check.c.
 */
#ifndef HA_STORE_APPLY_SITE_H
#define HA_STORE_APPLY_SITE_H

#include "base/codec.h"
#include "store/commands/command.h"

/* Each is for COMMAND_SITE and COMMAND_FOLLOWED. */
void command_site_put(struct codec_writer *w, const struct command *command);
void command_site_get(struct codec_reader *r, struct command *command);
int apply_site(struct state *state, const struct command *command);

/* After any command that was accepted. */
void check_site(const struct state *a, const struct command *c, const struct state *b);

#endif
