/*
 * apply_history.h - the rows of reigns that a state remembers.
 */
#ifndef HA_STORE_APPLY_HISTORY_H
#define HA_STORE_APPLY_HISTORY_H

#include "store/state/state.h"

/* A new row at the end, empty but for the number of its reign. One is forgotten for it when all are
 * taken: data are judged by the timelines, so the oldest that began none goes first. */
struct reign_row *history_append(struct state *s, uint64_t reign);

#endif
