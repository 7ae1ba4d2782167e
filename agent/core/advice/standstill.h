/*
 * standstill.h - how long writes have waited without any progress.
 *
 * Rules and servers may go round in a circle, so only WAL and copies that get further than before
 * count as progress, and work that has not failed before.
 *
 * Pure.
 */
#ifndef HA_CORE_STANDSTILL_H
#define HA_CORE_STANDSTILL_H

#include <stdint.h>

#include "agent/core/view/view.h"

/* Every wait that ends by a time limit of its own has ended by then. */
#define STANDSTILL_MS 60000

bool standstill_do_commits_wait(const struct status *primary);

void standstill_watch(struct core *core);

/* 0 while writes work. */
int64_t standstill_ms(const struct core *core);

#endif
