/*
 * core.h - what should happen next: the whole policy of a member, without doing any of it.
 *
 * decide_step() takes one event and answers with effects. The same events give
 * the same effects, bit for bit. See docs/internals/protocol.md.
 *
 * Clock:  event.now only.
 * Memory: struct core is the caller's, plain data of fixed size; no allocation.
 * Errors: none; every event is legal at every time.
 */
#ifndef HA_CORE_CORE_H
#define HA_CORE_CORE_H

#include "agent/core/view/view.h"

/*
 * Begins the life of a member. `durable` is what its disk remembers, with `boots` counted up
 * already and on disk; `remembered` the last applied state, or NULL.
 */
void core_init(struct core *core,
               const struct core_config *config,
               const struct durable *durable,
               const struct state *remembered,
               uint64_t remembered_index,
               struct mono now);

/* One event in, effects out (the list is emptied first). */
void decide_step(struct core *core, const struct event *event, struct effect_list *fx);

/* The next moment at which something is due without any event: a tick must come by then. Always
 * later than the last step, so that a loop which only waits for it does not spin. */
struct mono core_wakeup_at(const struct core *core);

/* What EVENT_CONFIG does, for the time before the first step. */
void core_configure(struct core *core, const struct core_config *config);

#endif
