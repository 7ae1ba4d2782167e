/*
 * A restart of PostgreSQL in place, because a person asked for it (hactl restart): checkpoint while
 * clients are served, gateways hold them, clean stop under a kept lease, start. It is no crash:
 * nobody takes over. A standby needs no checkpoint, and gateways move its readers away first.
 */
#include "agent/core/switchover/rules_restart.h"

#include <stdio.h>

#include "agent/core/replication/candidate.h"
#include "agent/core/switchover/rules_hold.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/machine.h"
#include "agent/core/view/server.h"
#include "base/command_name.h"
#include "base/err.h"
#include "base/reason.h"
#include "base/require.h"

#define OVER MACHINE_BIT(RESTART_NONE)
#define GATE_MS 10000
#define REPLAY_MS 45000 /* hactl waits a minute for the answer */

static void on_late(struct core *core, struct effect_list *fx, uint8_t from);

/* clang-format off */
static const struct machine_row ROWS[] = {
    [RESTART_NONE] = MACHINE_RESTS("none", MACHINE_BIT(RESTART_REPLAY) | MACHINE_BIT(RESTART_CHECKPOINT) | MACHINE_BIT(RESTART_QUIET)),
    [RESTART_REPLAY] = MACHINE_WAITS("wait for replay", MACHINE_BIT(RESTART_CHECKPOINT) | OVER,
                                     WAITS_FOR_PEER, REPLAY_MS + 10000, RESTART_NONE),
    [RESTART_CHECKPOINT] = MACHINE_WAITS("checkpoint", MACHINE_BIT(RESTART_QUIET) | OVER,
                                         WAITS_FOR_OPERATION, 120000, RESTART_NONE),
    [RESTART_QUIET] = MACHINE_WAITS("quiet", MACHINE_BIT(RESTART_STOP) | OVER,
                                    WAITS_FOR_GATEWAYS, HOLD_VERDICT_MS, RESTART_NONE),
    [RESTART_STOP] = MACHINE_WAITS("stop", MACHINE_BIT(RESTART_START) | OVER,
                                   WAITS_FOR_OPERATION, 120000, RESTART_NONE),
    [RESTART_START] = MACHINE_WAITS("start", OVER, WAITS_FOR_SERVER, 120000, RESTART_NONE),
};
/* clang-format on */

const struct machine_table RESTART_MACHINE = {
    .name = "restart",
    .about = "a restart of PostgreSQL that an operator asked for",
    .rows = ROWS,
    .n = RESTART_COUNT,
    .at = offsetof(struct core, restart.machine),
    .on_late = on_late,
};

static void
move(struct core *core, struct effect_list *fx, enum restart_state to)
{
    machine_move(&RESTART_MACHINE, &core->restart.machine, fx, (uint8_t)to, core->now);
}

static void
finish(struct core *core, struct effect_list *fx, int rc, enum reason reason, const char *text)
{
    if (core->restart.machine.state != RESTART_NONE) {
        move(core, fx, RESTART_NONE);
    }
    core->restart.has_succeeded = rc == HA_OK;
    effect_log(
        fx, LOG_LEVEL_INFO, 0, "restart", "%s", rc == HA_OK ? "PostgreSQL is running again" : text);
    if (!core->restart.is_stop_only) {
        effect_reply_text(fx, core->restart.token, rc, reason, text);
    }
}

/* Whatever still runs goes on; the rules of every day take care of it. */
static void
on_late(struct core *core, struct effect_list *fx, uint8_t from)
{
    finish(
        core,
        fx,
        HA_ETIMEOUT,
        REASON_OUTCOME_UNKNOWN,
        from == RESTART_CHECKPOINT ? "the checkpoint took too long; PostgreSQL was not stopped. "
                                     "Try again when it is less busy"
        : from <= RESTART_QUIET
            ? named_text("PostgreSQL could not be stopped; to see why, run: hactl log --postgres")
            : named_text(
                  "PostgreSQL did not start again in time; to see why, run: hactl log --postgres"));
}

/* Whether PostgreSQL can be touched now. */
static int
refusal(const struct core *core, struct err *err)
{
    if (core->config.kind != MEMBER_DATABASE) {
        return reason_refuse(
            err, REASON_NO_DATABASE, "this member is a witness, which has no PostgreSQL");
    }
    if (core_self(core) == NULL || core->pg.run != PG_RUN_UP) {
        return reason_refuse(err,
                             REASON_NOT_RUNNING,
                             "its PostgreSQL is not running; to see why, run: hactl status");
    }
    if (core_is_stopping(core) || core->server.is_killing ||
        core->restart.machine.state != RESTART_NONE) {
        return reason_refuse(err,
                             REASON_OPERATION_RUNNING,
                             "it is already stopping or starting; try again in a moment");
    }
    if (core->handover.machine.state != HANDOVER_NONE || core->state.handover != 0) {
        return reason_refuse(err,
                             REASON_SWITCHOVER_RUNNING,
                             "a switchover is in progress; try again when it has finished");
    }
    if (core->server.op != PG_OP_NONE) {
        return reason_refuse(
            err,
            REASON_OPERATION_RUNNING,
            "another operation on its PostgreSQL is in progress; try again in a moment");
    }
    return HA_OK;
}

/* It would finish no checkpoint and no transaction. If it does not stop either, it is killed. */
static bool
is_hung(const struct core *core)
{
    return core->sick.verdict == HEALTH_HUNG;
}

static void
stop(struct core *core, struct effect_list *fx)
{
    if (effect_pg(core, fx, PG_OP_STOP_FAST, NULL)) {
        move(core, fx, RESTART_STOP);
        server_stops_by_plan(core);
        core_explain(core, fx, RULE_RESTART_STOP);
    }
}

static void
stop_when_quiet(struct core *core, struct effect_list *fx)
{
    enum hold_verdict verdict;

    if (core->pg.run != PG_RUN_UP || core->server.is_killing) {
        finish(core,
               fx,
               HA_ECANCELED,
               REASON_NOT_RUNNING,
               "PostgreSQL exited before the agent could stop it");
        return;
    }
    if (hold_is_in_the_way(core)) {
        finish(core,
               fx,
               HA_ECANCELED,
               REASON_SWITCHOVER_RUNNING,
               "the primary is changing; PostgreSQL was not stopped");
        return;
    }
    verdict = hold_judge(core, fx, core->config.on_busy == ON_BUSY_CALL_OFF && !is_hung(core));
    if (verdict == HOLD_CALL_OFF) {
        finish(core,
               fx,
               HA_EREFUSED,
               REASON_TRANSACTION_OPEN,
               "a transaction did not finish within HA_PAUSE_MS; PostgreSQL was not stopped");
    } else if (verdict == HOLD_GO) {
        stop(core, fx);
    }
}

static void
begin_quiet(struct core *core, struct effect_list *fx)
{
    move(core, fx, RESTART_QUIET);
    hold_begin(core, fx);
    stop_when_quiet(core, fx);
}

static void
begin_checkpoint(struct core *core, struct effect_list *fx)
{
    move(core, fx, RESTART_CHECKPOINT);
    core_explain(core, fx, RULE_RESTART_CHECKPOINT);
    (void)effect_pg(core, fx, PG_OP_CHECKPOINT, NULL);
    ENSURE(core->server.op == PG_OP_CHECKPOINT, "a restart waits for a checkpoint that has begun");
}

static const struct member *
late_standby(const struct core *core)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);
    const struct candidate *late =
        candidate_delaying_commits(core, list, n, candidate_find(list, n, core->durable.id), true);

    return late == NULL ? NULL : late->member;
}

/* A standby may never catch up, and the restart may be what cures that. */
static void
await_replay(struct core *core, struct effect_list *fx)
{
    if (!core_is_holder(core) || core->state.handover != 0 ||
        core->handover.machine.state != HANDOVER_NONE) {
        finish(core,
               fx,
               HA_ECANCELED,
               REASON_SWITCHOVER_RUNNING,
               "the primary is changing; PostgreSQL was not stopped");
    } else if (core->pg.run != PG_RUN_UP || core->server.is_killing) {
        finish(core,
               fx,
               HA_ECANCELED,
               REASON_NOT_RUNNING,
               "PostgreSQL exited before the agent could stop it");
    } else if (core->server.op == PG_OP_NONE &&
               (late_standby(core) == NULL ||
                mono_sub(core->now, core->restart.machine.since) >= REPLAY_MS)) {
        begin_checkpoint(core, fx);
    }
}

bool
restart_stop_only(struct core *core, struct effect_list *fx)
{
    if (refusal(core, NULL) != HA_OK) {
        return false;
    }
    core->restart.is_stop_only = true;
    begin_checkpoint(core, fx);
    return true;
}

void
restart_on_request(struct core *core, struct effect_list *fx, uint64_t token, bool is_reload)
{
    struct err err = {0};

    if (refusal(core, &err) != HA_OK) {
        effect_reply(fx, token, &err);
        return;
    }
    if (is_reload) {
        core->restart.reload_token = token;
        (void)effect_pg(core, fx, PG_OP_RELOAD, NULL);
        ENSURE(core->server.op == PG_OP_RELOAD, "an operator waits for a reload that has begun");
        return;
    }
    core->restart.token = token;
    core->restart.is_stop_only = false;
    if (core->pg.is_in_recovery || is_hung(core)) {
        begin_quiet(core, fx);
        return;
    }
    const struct member *late = late_standby(core);

    if (late != NULL) {
        move(core, fx, RESTART_REPLAY);
        effect_log(fx,
                   LOG_LEVEL_INFO,
                   0,
                   "restart",
                   "waiting for %s to finish replaying WAL",
                   late->address);
        return;
    }
    begin_checkpoint(core, fx);
}

void
restart_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc)
{
    if (op == PG_OP_RELOAD && core->restart.reload_token != 0) {
        effect_reply_text(fx, core->restart.reload_token, rc, REASON_NONE, err_code_text(rc));
        core->restart.reload_token = 0;
    } else if (op == PG_OP_CHECKPOINT && core->restart.machine.state == RESTART_CHECKPOINT) {
        if (server_may_stop_after(core, rc)) {
            begin_quiet(core, fx);
        } else {
            finish(
                core, fx, rc, REASON_FAILED, "the checkpoint failed; PostgreSQL was not stopped");
        }
    } else if (op == PG_OP_STOP_FAST && core->restart.machine.state == RESTART_STOP) {
        move(core, fx, core->restart.is_stop_only ? RESTART_NONE : RESTART_START);
    }
}

/* The starts go on; the operator need not wait for them to learn why they fail. */
static void
tell_failed_start(struct core *core, struct effect_list *fx)
{
    char text[sizeof core->server.start_why + 40];

    (void)snprintf(
        text, sizeof text, "PostgreSQL does not start again: %s", core->server.start_why);
    finish(core, fx, HA_EFAILED, REASON_START_FAILED, text);
}

/* A primary with synchronous commits lets clients in when its standbys are back. The restart has
 * succeeded even if the standbys stay away. */
static bool
awaits_gate(const struct core *core)
{
    return core->sync.is_closed && !core_is_stopping(core) &&
           mono_sub(core->now, core->restart.machine.since) < GATE_MS;
}

void
restart_step(struct core *core, struct effect_list *fx)
{
    if (core->restart.machine.state == RESTART_NONE) {
        return;
    }
    if (core->restart.machine.state == RESTART_START && core->pg.run == PG_RUN_UP &&
        core->server.op == PG_OP_NONE && !awaits_gate(core)) {
        finish(core, fx, HA_OK, REASON_NONE, "");
    } else if (core->restart.machine.state == RESTART_START &&
               core->server.start_failures >= START_FAILURES_MAX) {
        tell_failed_start(core, fx);
    } else if (core_is_stopping(core)) {
        finish(core, fx, HA_ECANCELED, REASON_CANCELED, "the agent is stopping");
    } else if (core->restart.machine.state == RESTART_REPLAY) {
        await_replay(core, fx);
    } else if (core->restart.machine.state == RESTART_QUIET) {
        stop_when_quiet(core, fx);
    } else {
        server_excuse_progress(core, &core->restart.machine);
    }
}
