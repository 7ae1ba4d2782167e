#include "store/state/sync.h"

#include "base/require.h"
#include "store/state/voters.h"

uint32_t
sync_size(uint64_t set)
{
    uint32_t n = 0;

    for (; set != 0; set &= set - 1) {
        n++;
    }
    return n;
}

uint64_t
sync_bit(const struct state *state, uint64_t id)
{
    for (size_t i = 0; id != 0 && i < state_slots(state); i++) {
        if (state->members[i].id == id) {
            return 1ULL << i;
        }
    }
    return 0;
}

uint64_t
sync_alive(const struct state *state)
{
    uint64_t set = state->sync_set;

    for (size_t i = 0; i < state_slots(state); i++) {
        if (!member_is_current(&state->members[i])) {
            set &= ~(1ULL << i);
        }
    }
    return set;
}

uint32_t
sync_lost(const struct state *state)
{
    return state->sync_lost + sync_size(state->sync_set) - sync_size(sync_alive(state));
}

uint32_t
sync_heard_needed(const struct state *state)
{
    REQUIRE(state->sync_count <= sync_size(state->sync_set) + state->sync_lost,
            "INV-9: no more have a write than are in the set");
    return sync_size(state->sync_set) + state->sync_lost + 1U - state->sync_count;
}

bool
sync_is_covered(const struct state *state, uint64_t holder, const struct sync_rule *rule)
{
    const uint64_t alive = sync_alive(state);
    const uint32_t n_outside = sync_size(rule->set & ~alive) + rule->n_strangers;
    const uint32_t n_own = (sync_bit(state, holder) & alive) != 0;
    const uint32_t n_inside = rule->count > n_outside ? rule->count - n_outside : 0;

    return n_inside + n_own + sync_lost(state) >= state->sync_count;
}

uint32_t
sync_count_safe(const struct state *state)
{
    const uint32_t n = (uint32_t)state_count_voters(state);
    /* The largest that a majority does without. */
    const uint32_t n_outside = n == 0 ? 0 : n - (n / 2 + 1);

    ENSURE(2 * n_outside < n || n == 0, "INV-9: the others are a majority");
    return n_outside == 0 ? 1 : n_outside;
}

uint32_t
sync_count_wanted(const struct state *state)
{
    const uint32_t safe = sync_count_safe(state);
    const uint32_t said = state->declaration.sync_count;

    if (state->declaration.sync == SYNC_OFF) {
        return 0;
    }
    if (said == 0 || (state->declaration.sync == SYNC_QUORUM && said < safe)) {
        return safe;
    }
    return said;
}

bool
sync_is_suspended(const struct state *state)
{
    return state->is_sync_suspended && state->declaration.sync >= SYNC_QUORUM;
}

uint8_t
sync_mode_in_force(const struct state *state)
{
    return sync_is_suspended(state) ? (uint8_t)SYNC_ON : state->declaration.sync;
}

const char *
sync_suspended_by(const struct state *state)
{
    const struct upgrade_record *u = &state->upgrade;

    return u->keeps_old && u->plan.allows_one_copy && u->reign == state->reign
               ? "a major upgrade"
               : "a forced recovery";
}

bool
sync_needs_standby(const struct state *state)
{
    return sync_mode_in_force(state) >= SYNC_QUORUM;
}

uint8_t
sync_first_floor(const struct state *state)
{
    const uint32_t n_others = sync_size(sync_alive(state) & ~sync_bit(state, state->holder));

    return n_others < state->sync_count ? (uint8_t)n_others : state->sync_count;
}

uint32_t
sync_least_confirmed(const struct state *state)
{
    return state->sync_floor != 0 ? state->sync_floor : state->is_never_alone;
}

struct declaration
sync_suspended(const struct declaration *d)
{
    struct declaration left = *d;

    if (d->sync == SYNC_QUORUM || d->sync == SYNC_STRICT) {
        left.sync = SYNC_ON;
        left.sync_count = 0;
    }
    return left;
}

const char *
sync_declaration_fault(const struct state *state, const struct declaration *d)
{
    if (!state->is_sync_suspended) {
        return declaration_fault(d);
    }
    const struct declaration left = sync_suspended(d);

    return declaration_fault(&left);
}

const char *
sync_mode_text(uint8_t mode)
{
    static const char *const TEXTS[SYNC_MODE_COUNT] = {
        [SYNC_OFF] = "off",
        [SYNC_ON] = "on",
        [SYNC_QUORUM] = "quorum",
        [SYNC_STRICT] = "strict",
    };

    return mode < SYNC_MODE_COUNT ? TEXTS[mode] : "unknown";
}
