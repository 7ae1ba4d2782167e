#include "store/state/rebuilds.h"

#include "base/level.h"
#include "store/state/sync.h"

bool
state_may_rebuild(const struct state *state, uint64_t id, uint8_t rung)
{
    const struct member *self = state_member(state, id);
    const uint8_t kind =
        self != NULL && self->kind == MEMBER_READER ? MEMBER_READER : MEMBER_DATABASE;
    size_t n_copies = 0;
    size_t n_replaced = 1; /* with that member */
    size_t n_copying = 0;  /* of the others */

    if (id == state->holder && state->site.follows_from != 0) {
        return true; /* a standby leader: the others are copied from it, so they wait for it */
    }
    for (size_t i = 0; i < state_slots(state); i++) {
        const struct member *m = &state->members[i];

        if (member_is_current(m) && m->kind == kind) {
            n_copies++;
            n_replaced += m->id != id && m->rebuild != 0 && m->rebuild_rung != REBUILD_CLEAR;
            n_copying += m->id != id && m->rebuild_rung == REBUILD_COPY;
        }
    }
    const bool is_beside_copy = state->level >= LEVEL_URGENT_REWIND && n_copying != 0;

    /* Its data count for nothing since then. But a failed rewind may have left them whole. */
    if (self != NULL && self->rebuild != 0 && self->rebuild_rung != REBUILD_CLEAR &&
        !(is_beside_copy && self->rebuild_rung == REBUILD_REWIND && rung == REBUILD_COPY)) {
        return true;
    }
    /* The copies that are left alone include the primary's. */
    if (is_beside_copy && rung == REBUILD_REWIND && kind == MEMBER_DATABASE &&
        n_replaced == n_copying + 1 && sync_needs_standby(state) &&
        n_copies - n_replaced <= sync_count_wanted(state)) {
        return true;
    }
    return n_replaced == 1 || n_copies - n_replaced >= n_copies / 2 + 1;
}
