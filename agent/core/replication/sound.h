/*
 * sound.h - what a primary with damaged data leaves to a sound standby.
 */
#ifndef HA_CORE_SOUND_H
#define HA_CORE_SOUND_H

#include "agent/core/view/view.h"

/* The sound standby that the holder would hand over to, or NULL. With `is_now`, only one to which
 * a switchover can begin at once. */
const struct member *sound_successor(const struct core *core, bool is_now);

/* True if the holder's damage keeps this member from being rebuilt from it on that rung. */
bool sound_bars_holder(const struct core *core, uint8_t rung);

#endif
