#include "store/commands/upgrade.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "store/commands/apply_history.h"
#include "store/document/document.h"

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

/* ---- the steps ---- */

static bool
is_plan(const struct upgrade_plan *p)
{
    return p->from != 0 && p->from < p->to && p->to <= UPGRADE_MAJOR_MAX &&
           p->goal < UPGRADE_GOAL_COUNT && p->mode < UPGRADE_MODE_COUNT;
}

static bool
begin(struct state *s, const struct command *c)
{
    const struct upgrade_command *step = &c->upgrade;
    struct upgrade_record *u = &s->upgrade;

    if (!is_plan(&step->plan) || step->reign != s->reign || c->origin != s->holder) {
        return false;
    }
    if (step->number == u->number) {
        return u->reign == step->reign && memcmp(&u->plan, &step->plan, sizeof u->plan) == 0;
    }
    if (step->number != u->number + 1 || !s->is_opened || s->is_vacant || upgrade_is_live(s) ||
        u->keeps_old || u->needs_tending || s->site.follows_from != 0) {
        return false;
    }
    u->number = step->number;
    u->reign = step->reign;
    u->sysid = 0;
    u->plan = step->plan;
    u->phase = UPGRADE_BEGUN;
    memset(u->why, 0, sizeof u->why);
    return true;
}

/* The timelines of the old system say nothing of the new one, which begins on timeline 1. */
static void
begin_timelines(struct state *s)
{
    const struct member *holder = state_member(s, s->holder);
    struct reign_row *row;

    for (uint32_t i = 0; i < s->n_history; i++) {
        s->history[i].timeline = 0;
        s->history[i].fork_lsn = 0;
        s->history[i].lineage = 0;
    }
    const uint64_t wall_ms = s->history[s->n_history - 1].wall_ms;

    row = history_append(s, s->reign);
    row->holder = s->holder;
    row->wall_ms = wall_ms;
    memcpy(row->holder_address, holder->address, sizeof row->holder_address);
    (void)snprintf(row->why,
                   sizeof row->why,
                   "the reign goes on, upgraded from PostgreSQL %u to %u",
                   s->upgrade.plan.from,
                   s->upgrade.plan.to);
    row->timeline = s->timeline = 1;
    row->lineage = s->lineage = LINEAGE_FIRST;
    s->fork_lsn = 0;
    s->position = (struct position){0};
}

/* Only the holder has the new data. The next sync epoch makes void a successor that was chosen by
 * its old ones. */
static void
switch_systems(struct state *s)
{
    struct upgrade_record *u = &s->upgrade;

    u->phase = UPGRADE_DONE;
    u->done_number = u->number;
    u->old_sysid = s->sysid;
    u->keeps_old = true;
    u->needs_tending = true;
    s->sysid = u->sysid;
    begin_timelines(s);
    s->handover = 0;
    s->sync_set = 0;
    s->sync_count = 0;
    s->sync_lost = 0;
    s->sync_epoch++;
    for (size_t i = 0; i < HA_MEMBER_SLOTS; i++) {
        s->members[i].rebuild = 0;
        s->members[i].rebuild_rung = REBUILD_NONE;
    }
}

/* Only the holder knows what lies on its disk. */
static bool
advance(struct state *s, const struct command *c)
{
    const struct upgrade_command *step = &c->upgrade;
    struct upgrade_record *u = &s->upgrade;
    const struct member *holder = state_member(s, s->holder);
    const bool is_check = u->plan.goal == UPGRADE_GOAL_CHECK;

    if (step->step == UPGRADE_STEP_SWITCH && u->phase == UPGRADE_DONE) {
        return step->sysid == u->sysid;
    }
    if (!upgrade_is_live(s) || c->origin != s->holder || holder == NULL ||
        !member_is_current(holder) || is_check != (step->step == UPGRADE_STEP_CHECKED)) {
        return false;
    }
    if (is_check) {
        u->phase = UPGRADE_CHECKED;
    } else if (step->step == UPGRADE_STEP_CONVERTED && u->phase == UPGRADE_BEGUN &&
               step->sysid != 0 && step->sysid != s->sysid) {
        u->phase = UPGRADE_CONVERTED;
        u->sysid = step->sysid;
    } else if (step->step == UPGRADE_STEP_SWITCH && u->phase == UPGRADE_CONVERTED &&
               step->sysid == u->sysid) {
        switch_systems(s);
    } else {
        return false;
    }
    return true;
}

static bool
undo(struct state *s, const struct upgrade_command *step)
{
    struct upgrade_record *u = &s->upgrade;

    if (upgrade_is_live(s) && document_text_is_printable(step->why)) {
        u->phase = UPGRADE_UNDONE;
        memcpy(u->why, step->why, sizeof u->why);
    }
    return upgrade_phase(s) == UPGRADE_UNDONE;
}

static bool
take_step(struct state *s, const struct command *c)
{
    struct upgrade_record *u = &s->upgrade;
    const uint8_t step = c->upgrade.step;

    if (step == UPGRADE_STEP_BEGIN) {
        return begin(s, c);
    }
    if (step == UPGRADE_STEP_TENDED || step == UPGRADE_STEP_FINISH) {
        if (c->upgrade.number != u->done_number) {
            return false;
        }
        *(step == UPGRADE_STEP_TENDED ? &u->needs_tending : &u->keeps_old) = false;
        return true;
    }
    if (c->upgrade.number != u->number || step >= UPGRADE_STEP_COUNT) {
        return false;
    }
    return step == UPGRADE_STEP_UNDO ? undo(s, &c->upgrade) : advance(s, c);
}

int
upgrade_apply(struct state *state, const struct command *command)
{
    return state->level >= LEVEL_LIFE && command->upgrade.number != 0 && take_step(state, command)
               ? HA_OK
               : HA_EREFUSED;
}

bool
upgrade_is_whole(const struct state *state)
{
    const struct upgrade_record *u = &state->upgrade;
    const bool was_done = u->done_number != 0;

    if (u->phase >= UPGRADE_PHASE_COUNT || u->done_number > u->number ||
        u->number > UINT64_MAX / 4 || u->reign > state->reign ||
        (u->phase == UPGRADE_NONE) != (u->number == 0) || (u->number != 0 && !is_plan(&u->plan))) {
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

/* ---- bytes ---- */

static void
put_plan(struct codec_writer *w, const struct upgrade_plan *p)
{
    codec_put_u8(w, p->from);
    codec_put_u8(w, p->to);
    codec_put_u8(w, p->goal);
    codec_put_u8(w, p->mode);
}

static void
get_plan(struct codec_reader *r, struct upgrade_plan *p)
{
    p->from = codec_get_u8(r);
    p->to = codec_get_u8(r);
    p->goal = codec_get_u8(r);
    p->mode = codec_get_u8(r);
}

void
upgrade_put_command(struct codec_writer *w, const struct upgrade_command *command)
{
    codec_put_u64(w, command->number);
    codec_put_u64(w, command->reign);
    codec_put_u64(w, command->sysid);
    put_plan(w, &command->plan);
    codec_put_u8(w, command->step);
    codec_put_text(w, command->why);
}

void
upgrade_get_command(struct codec_reader *r, struct upgrade_command *command)
{
    command->number = codec_get_u64(r);
    command->reign = codec_get_u64(r);
    command->sysid = codec_get_u64(r);
    get_plan(r, &command->plan);
    command->step = codec_get_u8(r);
    codec_get_text(r, command->why, sizeof command->why);
}

void
upgrade_put_record(struct codec_writer *w, const struct upgrade_record *record)
{
    codec_put_u64(w, record->number);
    codec_put_u64(w, record->reign);
    codec_put_u64(w, record->sysid);
    put_plan(w, &record->plan);
    codec_put_u8(w, record->phase);
    codec_put_text(w, record->why);
    codec_put_u64(w, record->done_number);
    codec_put_u64(w, record->old_sysid);
    codec_put_bool(w, record->keeps_old);
    codec_put_bool(w, record->needs_tending);
}

void
upgrade_get_record(struct codec_reader *r, struct upgrade_record *record)
{
    record->number = codec_get_u64(r);
    record->reign = codec_get_u64(r);
    record->sysid = codec_get_u64(r);
    get_plan(r, &record->plan);
    record->phase = codec_get_u8(r);
    codec_get_text(r, record->why, sizeof record->why);
    record->done_number = codec_get_u64(r);
    record->old_sysid = codec_get_u64(r);
    record->keeps_old = codec_get_bool(r);
    record->needs_tending = codec_get_bool(r);
}

const char *
upgrade_mode_text(uint8_t mode)
{
    static const char *const TEXTS[UPGRADE_MODE_COUNT] = {"copy", "clone", "link"};

    return mode < UPGRADE_MODE_COUNT ? TEXTS[mode] : NULL;
}
