#include "agent/core/switchover/rules_unlogged.h"

#include "agent/core/view/effects.h"
#include "base/level.h"

#define STOPPING_MS 2000
/* A table needs space for its logged copy, for its WAL and for the unlogged copy afterwards. One
 * more share is left to other writers. */
#define SPACE_FACTOR 4

/* Earlier releases neither convert the tables nor convert them back. */
static bool
can_convert(const struct status *from, const struct status *to)
{
    return from->level_highest >= LEVEL_DEFAULTS && from->health <= HEALTH_WELL &&
           (to == NULL || to->level_highest >= LEVEL_DEFAULTS);
}

/* `free_bytes` is 0 if it is not known. */
static uint64_t
limit_to_disk(const struct core *core, uint64_t bytes, uint64_t free_bytes)
{
    const uint64_t reserve = core->config.disk_reserve;
    const uint64_t share = free_bytes > reserve ? (free_bytes - reserve) / SPACE_FACTOR : 0;

    return free_bytes != 0 && share < bytes ? share : bytes;
}

static uint64_t
limit_to_member(const struct core *core, uint64_t bytes, const struct status *st)
{
    if (st->pg.run != PG_RUN_UP) {
        return bytes;
    }
    return limit_to_disk(core, limit_to_disk(core, bytes, st->disk_free), st->pg.data_disk_free);
}

/* Every standby stores the converted tables too. */
static uint64_t
most_bytes(const struct core *core)
{
    uint64_t bytes = limit_to_member(core, UNLOGGED_BYTES_MAX, &core->status);

    for (const struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
        if (peer_is_fresh(core, p)) {
            bytes = limit_to_member(core, bytes, &p->status);
        }
    }
    return bytes;
}

bool
unlogged_would_be_lost(const struct core *core, const struct status *from, const struct status *to)
{
    const struct pg_facts *pg = &from->pg;

    return pg->unlogged.stranded[0] != 0 ||
           (pg->has_unlogged_rows &&
            (!can_convert(from, to) || pg->unlogged.bytes > most_bytes(core)));
}

static uint32_t
most_ms(const struct core *core)
{
    return core_is_stopping(core) ? STOPPING_MS : UNLOGGED_MS;
}

bool
unlogged_begin(struct core *core, struct effect_list *fx, const struct peer_view *to)
{
    struct unlogged_part *u = &core->unlogged;

    if (to == NULL || core->pg.is_in_recovery || !can_convert(&core->status, &to->status)) {
        return false;
    }
    *u = (struct unlogged_part){.id = u->id + 1, .is_asked = true, .asked_at = core->now};
    effect_push(fx, EFFECT_PG_UNLOGGED)->pg_unlogged = (struct unlogged_wish){
        .id = u->id, .most_ms = most_ms(core), .most_bytes = most_bytes(core)};
    return core->pg.unlogged.bytes != 0;
}

static bool
has_time(const struct core *core)
{
    return core->unlogged.is_asked && mono_sub(core->now, core->unlogged.asked_at) < most_ms(core);
}

bool
unlogged_is_converting(const struct core *core)
{
    return has_time(core) && core->pg.unlogged.answered != core->unlogged.id;
}

bool
unlogged_is_awaited(struct core *core, const struct peer_view *to)
{
    struct unlogged_part *u = &core->unlogged;

    if (unlogged_is_converting(core)) {
        return true;
    }
    u->lsn = u->lsn != 0 ? u->lsn : core->pg.lsn;
    return has_time(core) && to != NULL && to->status.pg.replay_lsn < u->lsn;
}

/* An agent that stops leaves the tables logged, because a standby may still take over. */
void
unlogged_step(struct core *core, struct effect_list *fx)
{
    if (core->unlogged.is_asked && core->handover.machine.state == HANDOVER_NONE &&
        !core_is_stopping(core)) {
        core->unlogged.is_asked = false;
        effect_push(fx, EFFECT_PG_UNLOGGED)->pg_unlogged = (struct unlogged_wish){0};
    }
}
