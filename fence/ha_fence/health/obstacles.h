/*
 * obstacles.h - what keeps ordinary clients from writing to a primary that is otherwise well.
 */
#ifndef HA_FENCE_OBSTACLES_H
#define HA_FENCE_OBSTACLES_H

#include <stdint.h>

#include "fence/pulse_layout.h"

/* The worst one; for the worker, at each beat. `now_ns` is of CLOCK_MONOTONIC. */
enum pulse_obstacle fence_obstacle_look(uint64_t now_ns);

#endif
