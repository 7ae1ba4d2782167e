#include "store/state/upgrade.h"

static bool
is_open_ended(const struct upgrade_record *u)
{
    return u->phase == UPGRADE_BEGUN || u->phase == UPGRADE_CONVERTED;
}

bool
upgrade_is_live(const struct state *state)
{
    return is_open_ended(&state->upgrade) && state->upgrade.reign == state->reign &&
           !state->is_vacant;
}

uint8_t
upgrade_phase(const struct state *state)
{
    return is_open_ended(&state->upgrade) && !upgrade_is_live(state) ? UPGRADE_UNDONE
                                                                     : state->upgrade.phase;
}

bool
upgrade_is_old(const struct state *state, uint64_t sysid)
{
    return sysid != 0 && sysid == state->upgrade.old_sysid;
}

bool
upgrade_is_turn_of(const struct state *state, uint64_t id)
{
    const struct member *self = state_member(state, id);

    for (size_t i = 0; self != NULL && i < HA_MEMBER_SLOTS; i++) {
        const struct member *m = &state->members[i];

        if (member_is_current(m) && m->id != id && m->rebuild != 0 &&
            m->rebuild_rung != REBUILD_CLEAR && m->kind == self->kind) {
            return false;
        }
    }
    return true;
}

bool
upgrade_plan_is_valid(const struct upgrade_plan *p)
{
    return p->from != 0 && p->from < p->to && p->to <= UPGRADE_MAJOR_MAX &&
           p->goal < UPGRADE_GOAL_COUNT && p->mode < UPGRADE_MODE_COUNT;
}

bool
upgrade_is_whole(const struct state *state)
{
    const struct upgrade_record *u = &state->upgrade;
    const bool was_done = u->done_number != 0;

    if (u->phase >= UPGRADE_PHASE_COUNT || u->done_number > u->number ||
        u->number > UINT64_MAX / 4 || u->reign > state->reign ||
        (u->phase == UPGRADE_NONE) != (u->number == 0) ||
        (u->number != 0 && !upgrade_plan_is_valid(&u->plan))) {
        return false;
    }
    if (upgrade_is_live(state) &&
        (!state->is_opened || u->keeps_old ||
         (u->phase == UPGRADE_CONVERTED && (u->sysid == 0 || u->sysid == state->sysid)))) {
        return false;
    }
    return (u->phase == UPGRADE_DONE) == (was_done && u->done_number == u->number) &&
           (was_done ? u->old_sysid != 0 && u->old_sysid != state->sysid
                     : u->old_sysid == 0 && !u->keeps_old && !u->needs_tending);
}

const char *
upgrade_mode_text(uint8_t mode)
{
    static const char *const TEXTS[UPGRADE_MODE_COUNT] = {"copy", "clone", "link"};

    return mode < UPGRADE_MODE_COUNT ? TEXTS[mode] : NULL;
}

void
upgrade_plan_fields(struct codec io, struct upgrade_plan *p)
{
    codec_u8(io, &p->from);
    codec_u8(io, &p->to);
    codec_u8(io, &p->goal);
    codec_u8(io, &p->mode);
}
