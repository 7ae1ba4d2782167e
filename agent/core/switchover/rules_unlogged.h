/*
 * rules_unlogged.h - a switchover first makes the unlogged tables logged, so that their rows reach
 * the successor. agent/postgres/replication/pg_unlogged.h does the work, and undoes it.
 *
 * The switchover waits for that only for a while, and goes on whatever the outcome.
 */
#ifndef HA_CORE_RULES_UNLOGGED_H
#define HA_CORE_RULES_UNLOGGED_H

#include "agent/core/view/view.h"

#define UNLOGGED_MS 10000 /* the longest wait for a conversion */

/* Whether a switchover between these members would lose unlogged rows. `to` may be NULL. */
bool
unlogged_would_be_lost(const struct core *core, const struct status *from, const struct status *to);

/* Asks for the conversion, if it is possible. `to` is the successor, or NULL if it is not heard.
 * True if tables are known to need it. Otherwise the server only looks for new ones. */
bool unlogged_begin(struct core *core, struct effect_list *fx, const struct peer_view *to);

/* The conversion has not ended, and still has time. */
bool unlogged_is_converting(const struct core *core);

/* The same, or the successor has yet to replay it. Clients would wait for that after the stop. */
bool unlogged_is_awaited(struct core *core, const struct peer_view *to);

/* Withdraws the wish when the switchover is over. */
void unlogged_step(struct core *core, struct effect_list *fx);

#endif
