/*
 * upgrade.h - COMMAND_UPGRADE: the steps of a major upgrade, and their bytes.
 *
 * One entry of the log decides between the old data and the new: SWITCH and UNDO of one attempt
 * exclude each other, and the end of the reign counts as UNDO. docs/internals/invariants.md,
 * INV-12.
 *
 * Pure: no clock, no memory.
 */
#ifndef HA_STORE_UPGRADE_H
#define HA_STORE_UPGRADE_H

#include "base/codec.h"
#include "store/commands/command.h"

/* enum upgrade_phase of the newest attempt; UPGRADE_UNDONE if its reign has ended before it. */
uint8_t upgrade_phase(const struct state *state);

/* It has begun, and may still be done. */
bool upgrade_is_live(const struct state *state);

/* Data of that system were the cluster's until the last upgrade. */
bool upgrade_is_old(const struct state *state, uint64_t sysid);

/* Old data are replaced on one voter and one reader at a time: no voter waits for a reader. */
bool upgrade_is_turn_of(const struct state *state, uint64_t id);

/* HA_OK, also for a step that was made before, or HA_EREFUSED. */
int upgrade_apply(struct state *state, const struct command *command);

/* The record is one that upgrade_apply() can have made. */
bool upgrade_is_whole(const struct state *state);

/* A fault fails the writer or the reader. */
void upgrade_put_command(struct codec_writer *w, const struct upgrade_command *command);
void upgrade_get_command(struct codec_reader *r, struct upgrade_command *command);
void upgrade_put_record(struct codec_writer *w, const struct upgrade_record *record);
void upgrade_get_record(struct codec_reader *r, struct upgrade_record *record);

/* "copy", "clone", "link"; NULL for anything else. */
const char *upgrade_mode_text(uint8_t mode);

#endif
