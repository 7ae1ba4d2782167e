/*
 * upgrade.h - what the state says about a major upgrade. commands/apply_upgrade.c makes its steps.
 */
#ifndef HA_STORE_UPGRADE_H
#define HA_STORE_UPGRADE_H

#include "base/codec_field.h"
#include "store/state/state.h"

/* enum upgrade_phase of the newest attempt; UPGRADE_UNDONE if its reign has ended before it. */
uint8_t upgrade_phase(const struct state *state);

/* It has begun, and may still be done. */
bool upgrade_is_live(const struct state *state);

/* Data of that system were the cluster's until the last upgrade. */
bool upgrade_is_old(const struct state *state, uint64_t sysid);

/* Old data are replaced on one voter and one reader at a time: no voter waits for a reader. */
bool upgrade_is_turn_of(const struct state *state, uint64_t id);

/* The record is one that apply_upgrade() can have made. */
bool upgrade_is_whole(const struct state *state);

bool upgrade_plan_is_valid(const struct upgrade_plan *plan);
void upgrade_plan_fields(struct codec io, struct upgrade_plan *plan);

/* "copy", "clone", "link"; NULL for anything else. */
const char *upgrade_mode_text(uint8_t mode);

#endif
