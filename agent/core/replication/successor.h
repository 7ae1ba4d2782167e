/*
 * successor.h - could another member take the reign over?
 */
#ifndef HA_CORE_SUCCESSOR_H
#define HA_CORE_SUCCESSOR_H

#include "agent/core/view/view.h"

/* Another member that could take over now. */
bool core_has_successor(const struct core *core);

/* The same, and it has ended its own recovery. */
bool core_has_idle_successor(const struct core *core);

/* Another member that could, now or once its server streams: it may be starting. */
bool core_may_get_successor(const struct core *core);

bool core_fails_over_on_crash(const struct core *core);

#endif
