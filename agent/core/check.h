/*
 * check.h - what holds of a member after every step, asserted in the shipped program.
 *
 * All of it is about what this program decided itself: no event can break it, whatever it says.
 * Cheap, for it runs a hundred times a second: no text is made, no list is walked but the effects
 * of the step.
 */
#ifndef HA_CORE_CHECK_H
#define HA_CORE_CHECK_H

#include "agent/core/io/effect.h"
#include "agent/core/view/view.h"

void check_core(const struct core *core, const struct effect_list *fx);

#endif
