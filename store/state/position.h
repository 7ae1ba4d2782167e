/*
 * position.h - how much WAL the newest recorded timeline is known to have (S2).
 *
 * It only grows while that timeline is the newest, but where an operator gives data up. From level
 * 6 on; below it stays all zero. docs/internals/protocol.md, section 2.
 *
 * Pure: no clock, no memory.
 */
#ifndef HA_STORE_POSITION_H
#define HA_STORE_POSITION_H

#include "store/state/state.h"

/* The WAL reaches so far; `is_required`: and the next primary must have all of that. */
void position_raise(struct state *s, uint64_t lsn, bool is_required);

/* Synchronous commits may have been acknowledged up to there. */
void position_confirm(struct state *s, uint64_t lsn);

/* Another timeline is the newest, or an operator has given up what is missing of this one. */
void position_begin(struct state *s, uint64_t lsn);

/* After the reign was vacated. */
void position_on_vacancy(struct state *s);

#endif
