/*
 * What PostgreSQL shall be doing here: the holder's rules, the standby's, and the
 * way out when the agent is told to stop.
 */
#include "agent/core/rules_postgres.h"

#include <stdio.h>
#include <string.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/bootstrap/rules_survey.h"
#include "agent/core/health/rules_heal.h"
#include "agent/core/health/rules_scrub.h"
#include "agent/core/health/rules_sick.h"
#include "agent/core/lease/rules_ending.h"
#include "agent/core/primary/rules_holder.h"
#include "agent/core/replication/rules_slots.h"
#include "agent/core/settings/rules_settings.h"
#include "agent/core/site/rules_site.h"
#include "agent/core/standby/cascade.h"
#include "agent/core/standby/delay.h"
#include "agent/core/standby/reads.h"
#include "agent/core/standby/rules_standby.h"
#include "agent/core/switchover/rules_handover.h"
#include "agent/core/switchover/rules_restart.h"
#include "agent/core/switchover/rules_stop.h"
#include "agent/core/switchover/rules_unlogged.h"
#include "agent/core/upgrade/rules_upgrade.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/readers.h"
#include "agent/core/view/server.h"
#include "agent/core/wal/rules_mile.h"
#include "agent/core/wal/rules_torn.h"
#include "agent/core/wal/rules_whole.h"
#include "base/err.h"

void
postgres_on_facts(struct core *core, struct effect_list *fx, const struct pg_facts *facts)
{
    const uint8_t run = core->pg.run;

    if (core->server.op == PG_OP_CLONE && facts->data == PG_DATA_EMPTY &&
        core->pg.data != PG_DATA_EMPTY) {
        core_explain(core, fx, RULE_NO_ROOM_FOR_BOTH);
    }
    standby_on_facts(core, facts);
    core->pg = *facts;
    if (facts->run == PG_RUN_STOPPED) {
        server_on_stopped(core);
        sick_on_stopped(core);
        standby_on_stopped(core);
    }
    if (run != PG_RUN_STOPPED && facts->run == PG_RUN_STOPPED) {
        torn_on_stopped(core);
    }
    if (run == PG_RUN_UP && facts->run != PG_RUN_UP) {
        sick_on_end(core);
    }
    if (run != facts->run && facts->run == PG_RUN_STOPPED && run != PG_RUN_UNKNOWN) {
        effect_log(fx,
                   LOG_LEVEL_INFO,
                   0,
                   "postgres_stopped",
                   "PostgreSQL has stopped (exit status %d, %s)",
                   facts->exit_status,
                   facts->is_shut_down ? "cleanly" : "not cleanly");
    }
}

void
postgres_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc, const char *text)
{
    if (op == PG_OP_SURVEY) {
        const char *why = text == NULL ? "" : text;
        const uint64_t token = survey_on_done(core, fx, rc, why);

        if (token != 0) {
            rebuild_on_surveyed(core, fx, token, rc == HA_OK ? NULL : why);
        }
        return;
    }
    if (op != core->server.op) {
        return;
    }
    server_on_done(core, fx, rc);
    if (rc != HA_OK && rc != HA_ECANCELED) {
        effect_log(fx,
                   LOG_LEVEL_ERROR,
                   0,
                   "postgres_failed",
                   "%s. If this repeats, fix the cause: %s",
                   pg_op_failure_text((enum pg_op)op),
                   text == NULL || text[0] == 0 ? err_code_text(rc) : text);
    }
    switch ((enum pg_op)op) {
    case PG_OP_INITDB:
    case PG_OP_START_PRIMARY:
    case PG_OP_START_STANDBY:
        server_note_start(core, rc, text);
        whole_on_started(core, rc);
        break;
    case PG_OP_PROMOTE:
        if (rc != HA_OK && core_is_holder(core)) {
            effect_pg_kill(core, fx, "the promotion failed");
        }
        break;
    case PG_OP_CLONE:
    case PG_OP_REWIND:
        rebuild_on_done(core, fx, op, rc, text == NULL ? "" : text);
        break;
    case PG_OP_CHECKPOINT:
    case PG_OP_STOP_FAST:
        handover_on_done(core, fx, op, rc);
        restart_on_done(core, fx, op, rc);
        break;
    case PG_OP_RELOAD:
        restart_on_done(core, fx, op, rc);
        break;
    case PG_OP_FOLLOW:
        break;
    case PG_OP_NONE:
    case PG_OP_SURVEY:
    case PG_OP_COUNT:
    default:
        break;
    }
}

/* True while something runs that must end first. */
static bool
is_busy(const struct core *core)
{
    return core->server.op != PG_OP_NONE || core->server.is_killing ||
           core->pg.run == PG_RUN_UNKNOWN || core->pg.run == PG_RUN_STOPPING ||
           core->restart.machine.state == RESTART_QUIET || mile_is_writing(core) ||
           !mono_reached(core->now, core->server.retry_at);
}

/* Clients are served while a checkpoint runs: whether PostgreSQL is sick counts as at any time. */
static bool
serves_in_operation(const struct core *core)
{
    return core->server.op == PG_OP_CHECKPOINT && !core->server.is_killing &&
           core->pg.run == PG_RUN_UP && !core->pg.is_in_recovery && core->state.is_opened &&
           core_has_lease(core);
}

/* While a successor is chosen each position counts, and writes wait for it: PostgreSQL is looked at
 * more often. */
static void
watch(struct core *core, struct effect_list *fx)
{
    bool is_on = core->governor.freeze_reign != 0 || core->handover.machine.state != HANDOVER_NONE;

    for (size_t i = 0; !is_on && i < core->n_peers; i++) {
        const struct peer_view *p = &core->peers[i];

        is_on = peer_is_fresh(core, p) && p->status.freeze_reign == core->state.reign &&
                core->state.reign != 0 && !core_is_reader(core);
    }
    is_on = is_on || (core->state.handover != 0 && core->state.handover == core->durable.id);
    is_on = is_on || mile_is_replaying(core) || core->rule == RULE_REPLAYING_TO_POSITION;
    if (is_on != core->is_watched) {
        core->is_watched = is_on;
        effect_push(fx, EFFECT_PG_WATCH)->pg_watch.is_on = is_on;
    }
}

/* Why its earlier starts have failed matters more. */
static void
explain_recovery(struct core *core, struct effect_list *fx)
{
    if (core->pg.run == PG_RUN_STARTING && core->pg.recovery[0] != 0 && !core->pg.waits_for_wal &&
        !core->server.is_killing && core->handover.machine.state == HANDOVER_NONE &&
        !rule_waits_for_operator(core->rule)) {
        core_explain(core, fx, RULE_REPLAYING_AT_START, core->pg.recovery);
    }
}

static void
act_by_role(struct core *core, struct effect_list *fx)
{
    const bool is_handing_over = core->handover.machine.state != HANDOVER_NONE;

    if (core_is_holder(core) && !core_is_standby_leader(core)) {
        holder_watch_operation(core, fx);
        if (serves_in_operation(core) && sick_holder_step(core, fx)) {
            return;
        }
        if ((is_handing_over || !is_busy(core)) && !site_ends_reign(core, fx)) {
            holder_step(core, fx);
        }
        return;
    }
    rebuild_yield(core, fx);
    standby_watch_start(core, fx);
    if (core_is_standby_leader(core) && (is_handing_over || !is_busy(core))) {
        site_leader_step(core, fx);
    } else if (!is_busy(core)) {
        standby_step(core, fx);
    }
}

void
rules_postgres(struct core *core, struct effect_list *fx)
{
    if (core->is_exiting) { /* since this very step */
        return;
    }
    stop_await_turn(core, fx);
    if (!core_is_holder(core) && !core_is_stopping(core)) {
        handover_end(core, fx);
    }
    if (core->config.kind == MEMBER_DATABASE) {
        watch(core, fx);
        cascade_watch(core);
        delay_step(core, fx);
        reads_step(core, fx);
        settings_watch_primary(core, fx);
        slots_step(core, fx);
        site_watch(core, fx);
        heal_step(core, fx);
        scrub_step(core, fx);
        unlogged_step(core, fx);
    }
    restart_step(core, fx);
    if (ending_step(core, fx)) {
        return;
    }
    if (core_is_stopping(core)) {
        stop_step(core, fx);
        return;
    }
    if (core->config.kind == MEMBER_WITNESS && core_self(core) == NULL) {
        return;
    }
    if (core->config.kind == MEMBER_WITNESS) {
        core_explain(core, fx, RULE_WITNESS);
        return;
    }
    if (core_self(core) == NULL) {
        if (core->durable.id != 0 && !core->config.awaits_move) {
            core_explain(core, fx, RULE_MEMBERS_UNKNOWN);
        }
        return;
    }
    if (upgrade_step(core, fx)) {
        return;
    }
    explain_recovery(core, fx);
    act_by_role(core, fx);
}
