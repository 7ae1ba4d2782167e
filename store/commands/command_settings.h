/*
 * command_settings.h - the bodies of COMMAND_SETTINGS, COMMAND_DOCUMENT and COMMAND_PINS as bytes.
 */
#ifndef HA_STORE_COMMAND_SETTINGS_H
#define HA_STORE_COMMAND_SETTINGS_H

#include "base/codec.h"
#include "store/commands/command.h"

/* By c->type, which is one of the three. A fault fails the writer or the reader. */
void command_settings_put(struct codec_writer *w, const struct command *c);
void command_settings_get(struct codec_reader *r, struct command *c);

#endif
