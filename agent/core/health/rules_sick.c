/*
 * A sick PostgreSQL: what health.c judges, said aloud; and what a holder does about it.
 *
 * Under `auto`, with a standby that can take over: who can still stop cleanly hands over,
 * who cannot is killed, and the reign is given back once nothing of it lives (INV-5). In
 * every other case it is an alarm, until an operator asks for a restart or for another primary.
 */
#include "agent/core/health/rules_sick.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/health/rules_room.h"
#include "agent/core/health/unreachable.h"
#include "agent/core/io/health.h"
#include "agent/core/replication/sound.h"
#include "agent/core/replication/successor.h"
#include "agent/core/view/damage.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/server.h"
#include "base/require.h"

#define STANDS_BACK_MS 30000 /* the governor waits 10 s before it goes back to an older timeline */

static bool
is_sick(uint8_t verdict)
{
    return verdict > HEALTH_WELL;
}

/* A silent file system alone is no reason to act: what needs it will not commit. */
static bool
is_reason_to_leave(uint8_t verdict)
{
    return is_sick(verdict) && verdict != HEALTH_DISK_SILENT;
}

void
rules_health(struct core *core, struct effect_list *fx)
{
    const uint8_t before = core->sick.verdict;
    char why[RULE_CAUSE_MAX];

    if (core->sick.is_leaving && core->sick.left_reign != core->state.reign) {
        core->sick.left_reign = core->state.reign;
        core->sick.left_verdict = before;
    } else if (!core->sick.is_leaving && core->sick.left_reign == core->state.reign &&
               core->state.handover == 0 && !core->state.is_vacant) {
        core->sick.left_reign = 0;
    }
    if (core->pg.run != PG_RUN_UP) {
        health_reset(&core->health);
    }
    core->sick.verdict = (uint8_t)health_judge(&core->health, core->config.sick_ms, core->now);
    if (unreachable_judge(core) && !is_reason_to_leave(core->sick.verdict)) {
        core->sick.verdict = HEALTH_UNREACHABLE;
    }
    if (core->state.reign != core->sick.unreachable_reign &&
        (core->pg.is_streaming || core->sync.seen.n != 0)) {
        core->sick.unreachable_reign = 0;
    }
    if (core->sick.verdict == before || (!is_sick(before) && !is_sick(core->sick.verdict))) {
        return;
    }
    health_why(&core->health, core->sick.verdict, core->now, why, sizeof why);
    if (is_sick(core->sick.verdict)) {
        effect_log(fx, LOG_LEVEL_ERROR, RULE_SICK, "sick", "PostgreSQL is unhealthy: %s", why);
    } else if (core->sick.verdict == HEALTH_WELL) {
        effect_log(fx, LOG_LEVEL_INFO, RULE_SICK, "recovered", "PostgreSQL is healthy again");
    }
}

/* An operator wants another primary, and this one could never stop cleanly for the switchover. Once
 * it is killed it starts again and hands over, or fails to start and gives the reign up. One that
 * has only lost its socket still stops cleanly. */
static bool
is_in_the_way(const struct core *core)
{
    const struct state *s = &core->state;

    return health_bars_writes(core->sick.verdict) && core->pg.logins != PG_LOGINS_SWEPT &&
           s->generation != s->acted_generation &&
           strcmp(s->declaration.primary, core->config.address) != 0 && !s->is_paused &&
           core_has_successor(core);
}

/* An operator wants a standby as the primary that cannot stream from this one. */
static bool
is_heir_declared(const struct core *core)
{
    const struct state *s = &core->state;

    return s->generation != s->acted_generation &&
           unreachable_find_heir(core, s->declaration.primary) != NULL;
}

static const struct status *
find_heir(const struct core *core)
{
    return unreachable_find_heir(core,
                                 is_heir_declared(core) ? core->state.declaration.primary : NULL);
}

/* Its server may well have clients, so it goes only where that loses no commit. An election
 * that has come back to it would again. */
static const char *
reason_to_stay_unreachable(const struct core *core)
{
    const struct state *s = &core->state;

    if (s->is_paused) {
        return "the cluster is paused";
    }
    if (!is_heir_declared(core) &&
        (s->declaration.failover != FAILOVER_AUTO || !core_fails_over_on_crash(core))) {
        return "HA_FAILOVER or HA_ON_CRASH does not allow an automatic failover";
    }
    if (!is_heir_declared(core) && core->sick.unreachable_reign != 0) {
        return "no standby can take over";
    }
    return find_heir(core) != NULL ? NULL : "a failover would lose commits";
}

/* Why the holder stays in spite of it, or NULL. */
static const char *
reason_to_stay(const struct core *core)
{
    if (core->sick.verdict == HEALTH_DISK_SILENT) {
        return "commits still succeed";
    }
    if (core->sick.verdict == HEALTH_UNREACHABLE) {
        return reason_to_stay_unreachable(core);
    }
    if (is_in_the_way(core)) {
        return NULL;
    }
    if (core->state.declaration.failover != FAILOVER_AUTO) {
        return "HA_FAILOVER=declared does not allow an automatic failover";
    }
    if (core->state.is_paused) {
        return "the cluster is paused";
    }
    if (!core_fails_over_on_crash(core)) {
        return "HA_ON_CRASH=restart does not allow a failover";
    }
    /* Standbys repeat whatever a statement writes. A switchover that has begun goes on. */
    if (core->sick.verdict == HEALTH_DISK_LOW && !core->health.host.has_no_inodes &&
        core->state.handover == 0 && !room_is_elsewhere(core)) {
        return "no standby has significantly more free disk space";
    }
    return core_has_successor(core) ? NULL : "no standby can take over";
}

/* Damaged data serve on until a sound standby can take over without a loss. A switchover that has
 * begun goes on, even if that standby lags for a moment. */
static bool
leaves_for_damage(const struct core *core)
{
    return damage_is_known(&core->pg) && damage_is_healed(core) && !damage_is_accepted(core) &&
           core->state.declaration.failover == FAILOVER_AUTO && !core->state.is_paused &&
           core_fails_over_on_crash(core) &&
           sound_successor(core, core->state.handover == 0) != NULL;
}

/* One that can still stop cleanly hands over and loses nothing. One that cannot is killed, and
 * another takes over when no process of it is left. */
bool
sick_holder_step(struct core *core, struct effect_list *fx)
{
    const char *stays = reason_to_stay(core);
    char why[RULE_CAUSE_MAX];

    REQUIRE(core_is_holder(core), "only the holder steps down for an illness");
    core->sick.is_leaving = false;
    if (stays != NULL && core->pg.logins == PG_LOGINS_SWEPT) {
        core_explain(core, fx, RULE_PRIMARY_SWEPT, core->config.address);
        return true;
    }
    if (!is_sick(core->sick.verdict)) {
        core->sick.is_leaving = leaves_for_damage(core);
        if (core->sick.is_leaving) {
            core_explain(core, fx, RULE_DAMAGED_STEPS_DOWN);
        }
        return core->sick.is_leaving;
    }
    health_why(&core->health, core->sick.verdict, core->now, why, sizeof why);
    if (stays != NULL || !is_reason_to_leave(core->sick.verdict)) {
        core_explain(core, fx, RULE_SICK, why, stays == NULL ? "it remains the primary" : stays);
        return true;
    }
    if (core->sick.verdict == HEALTH_DISK_LOW) {
        core->sick.is_leaving = true;
        core_explain(core, fx, RULE_SICK_STEPS_DOWN, why);
        return true;
    }
    core_explain(core, fx, RULE_SICK_KILLED, why);
    effect_pg_kill(core, fx, core->why);
    core->sick.is_killed = true;
    if (core->sick.verdict == HEALTH_UNREACHABLE) {
        core->sick.unreachable_reign = core->state.reign;
        core->sick.stands_back_until =
            mono_add(core->now, core->state.sync_count != 0 ? STANDS_BACK_MS : 0);
    }
    return true;
}

bool
sick_standby_step(struct core *core, struct effect_list *fx)
{
    REQUIRE(core->pg.is_in_recovery, "no primary is restarted unasked");
    if (core->pg.logins != PG_LOGINS_SWEPT) {
        return false;
    }
    core_explain(core, fx, RULE_SWEPT_RESTARTS);
    (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    return true;
}

/* The ballast's room is for a clean end, or for the recovery after an unclean one. */
void
sick_release_ballast(struct core *core, struct effect_list *fx)
{
    if (core->sick.verdict == HEALTH_DISK_LOW || core->sick.was_disk_low ||
        core->server.start_failures > 0) {
        core->sick.was_disk_low = false;
        effect_log_rule(fx, "ballast", RULE_BALLAST_REMOVED);
        (void)effect_push(fx, EFFECT_PG_BALLAST);
    }
}

void
sick_on_stopped(struct core *core)
{
    core->sick.is_killed = false;
}

void
sick_on_end(struct core *core)
{
    core->sick.was_disk_low = core->sick.was_disk_low || core->sick.verdict == HEALTH_DISK_LOW;
}

void
sick_stay(struct core *core)
{
    core->sick.is_leaving = false;
}
