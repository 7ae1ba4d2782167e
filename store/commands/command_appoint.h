/*
 * command_appoint.h - the body of COMMAND_APPOINT as bytes, in the form of a level.
 */
#ifndef HA_STORE_COMMAND_APPOINT_H
#define HA_STORE_COMMAND_APPOINT_H

#include "base/codec.h"
#include "store/commands/command.h"

/* Below level 5 the last mile is left out. */
void command_appoint_put(struct codec_writer *w, const struct command *c, uint8_t level);
void command_appoint_get(struct codec_reader *r, struct command *c);

#endif
