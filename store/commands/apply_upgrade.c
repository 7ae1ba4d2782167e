#include "store/commands/apply_upgrade.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "store/commands/apply_history.h"
#include "store/document/document.h"
#include "store/state/sync.h"
#include "store/state/upgrade.h"

static bool
begin(struct state *s, const struct command *c)
{
    const struct upgrade_command *step = &c->upgrade;
    struct upgrade_record *u = &s->upgrade;

    if (!upgrade_plan_is_valid(&step->plan) || step->reign != s->reign || c->origin != s->holder) {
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
    u->plan.allows_one_copy &= s->level >= LEVEL_SUSPENSION;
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
    s->is_sync_suspended |= u->plan.allows_one_copy && sync_needs_standby(s);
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
apply_upgrade(struct state *state, const struct command *command)
{
    return state->level >= LEVEL_LIFE && command->upgrade.number != 0 && take_step(state, command)
               ? HA_OK
               : HA_EREFUSED;
}
