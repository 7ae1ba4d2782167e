/*
 * sound.h - what damaged data leave to sound ones, and when they may be replaced.
 */
#ifndef HA_CORE_SOUND_H
#define HA_CORE_SOUND_H

#include "agent/core/view/view.h"

/* The sound standby that the holder would hand over to, or NULL. With `is_now`, only one to which
 * a switchover can begin at once. */
const struct member *sound_successor(const struct core *core, bool is_now);

/* True if the holder's damage keeps this member from being rebuilt from it on that rung. */
bool sound_bars_holder(const struct core *core, uint8_t rung);

/* This member's data are damaged, and no operator has asked for a copy. A copy then comes from the
 * holder, and must not remove these data to make room. */
bool sound_guards_data(const struct core *core);

/* This member's data replace damaged ones, which stay until the copy has passed a scrub. */
bool sound_keeps_old(const struct core *core);

#endif
