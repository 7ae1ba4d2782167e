/*
 * governor_handover.h - the governor while the holder lives: a planned switchover where another
 * member is wanted. docs/internals/protocol.md, section 4.
 */
#ifndef HA_CORE_GOVERNOR_HANDOVER_H
#define HA_CORE_GOVERNOR_HANDOVER_H

#include "agent/core/replication/candidate.h"

#define HANDOVER_PAUSE_MS 10000 /* after the first one that was called off */

/* `list` holds the `n` candidates of now. */
void governor_keep_or_hand_over(struct core *core,
                                struct effect_list *fx,
                                const struct candidate *list,
                                size_t n);

/* The declared primary has handed over for a stop, and its successor must not take over yet. */
bool governor_awaits_return(const struct core *core, const struct candidate *list, size_t n);

/* Records the switchover and the vacancy for a holder that has stopped and cannot use the log. True
 * while it does so: nothing else is decided then. */
bool governor_take_vacancy(struct core *core,
                           struct effect_list *fx,
                           const struct candidate *list,
                           size_t n);

#endif
