/*
 * hold.h - whether this gateway is to make its writers wait for planned work on the primary.
 *
 * A hold begins when the holder of the believed reign asks for it. It ends when a later reign is
 * opened, when that agent takes it back, or at its deadline, which nobody can extend. Silence ends
 * nothing: in an update the old primary's agent exits before its successor is ready.
 *
 * Clock: passed in, in ms.
 */
#ifndef HA_HAPOOL_AGENTS_HOLD_H
#define HA_HAPOOL_AGENTS_HOLD_H

#include "tools/hapool/agents/voices.h"

#define HOLD_LONGEST_MS 90000

struct hold {
    const struct voice *asker; /* NULL = none is in force */
    uint64_t id;               /* of the last one, with its reign */
    uint64_t reign;
    int64_t until;
    const struct voice *notifier; /* it gives notice of a hold; NULL = nobody does */
    uint64_t notice_id;
    int64_t notice_until;
};

/* `believed` and `fact` are what voices_weigh() gave; the hold in force is entered in `fact`. */
void
hold_follow(struct hold *hold, const struct voice *believed, int64_t now, struct hapool_fact *fact);

#endif
