/*
 * The way out when the agent is told to end (SIGTERM). A holder hands its reign over first,
 * while clients are served; where that cannot be, it stops PostgreSQL cleanly under a kept
 * lease and gives the reign back where somebody may take it. Decision 5.
 */
#include "agent/core/switchover/rules_stop.h"

#include "agent/core/lease/rules_vacate.h"
#include "agent/core/replication/successor.h"
#include "agent/core/switchover/governor_handover.h"
#include "agent/core/switchover/rules_handover.h"
#include "agent/core/switchover/rules_hold.h"
#include "agent/core/switchover/stop_turn.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/machine.h"
#include "agent/core/view/server.h"
#include "agent/core/wal/rules_mile.h"
#include "agent/core/wal/rules_position.h"
#include "agent/core/wal/rules_whole.h"
#include "base/level.h"
#include "base/require.h"

static void on_late(struct core *core, struct effect_list *fx, uint8_t from);

#define TURN_MS 60000   /* half of the grace period that the stack and systemd's unit give */
#define ANNOUNCE_MS 100 /* two that are told to stop at the same moment hear of each other */
/* In a rolling update the task before this one was started again a moment ago: its server may not
 * stream yet, and a stop without a successor costs writers the whole restart. */
#define ASK_MS 5000
#define HAND_OVER_MS 30000  /* more than its steps have from the stop on */
#define CHECKPOINT_MS 10000 /* server_checkpoint_is_overdue() ends the wait sooner */
#define SERVER_MS 20000
#define KILL_MS 10000
#define RELEASE_MS 3000
#define SUCCESSOR_MS 2000 /* this member's grant may be needed */
#define MILE_MS 20000     /* since the reign was given back, while a standby asks for WAL */

#define DOWN (MACHINE_BIT(STOP_RELEASE) | MACHINE_BIT(STOP_RECORD) | MACHINE_BIT(STOP_END))

/* clang-format off */
static const struct machine_row ROWS[] = {
    [STOP_NONE] = MACHINE_RESTS("none", MACHINE_BIT(STOP_TURN) | MACHINE_BIT(STOP_ASK)),
    [STOP_TURN] = MACHINE_WAITS("wait for its turn", 0, WAITS_FOR_PEER, TURN_MS, STOP_ASK),
    [STOP_ASK] = MACHINE_WAITS("ask", MACHINE_BIT(STOP_HAND_OVER), WAITS_FOR_PEER, ASK_MS, STOP_CHECKPOINT),
    [STOP_HAND_OVER] = MACHINE_WAITS("hand over", MACHINE_BIT(STOP_QUIET), WAITS_FOR_PEER, HAND_OVER_MS, STOP_SERVER),
    [STOP_CHECKPOINT] = MACHINE_WAITS("checkpoint", 0, WAITS_FOR_OPERATION, CHECKPOINT_MS, STOP_QUIET),
    [STOP_QUIET] = MACHINE_WAITS("quiet", 0, WAITS_FOR_GATEWAYS, HOLD_VERDICT_MS, STOP_SERVER),
    [STOP_SERVER] = MACHINE_WAITS("stop server", DOWN, WAITS_FOR_OPERATION, SERVER_MS, STOP_KILL),
    [STOP_KILL] = MACHINE_WAITS("kill server", DOWN, WAITS_FOR_SERVER, KILL_MS, STOP_END),
    [STOP_RELEASE] = MACHINE_WAITS("release", MACHINE_BIT(STOP_SUCCESSOR), WAITS_FOR_RAFT, RELEASE_MS, STOP_END),
    [STOP_SUCCESSOR] = MACHINE_WAITS("wait for successor", 0, WAITS_FOR_PEER, SUCCESSOR_MS, STOP_END),
    [STOP_RECORD] = MACHINE_WAITS("record position", 0, WAITS_FOR_RAFT, RELEASE_MS, STOP_END),
    [STOP_END] = MACHINE_RESTS("end", MACHINE_BIT(STOP_END)),
};
/* clang-format on */

const struct machine_table STOP_MACHINE = {
    .name = "stop",
    .about = "shutdown was requested; after the last state the agent exits",
    .rows = ROWS,
    .n = STOP_COUNT,
    .at = offsetof(struct core, stop.machine),
    .on_late = on_late,
};

static void
move(struct core *core, struct effect_list *fx, enum stop_state to)
{
    machine_move(&STOP_MACHINE, &core->stop.machine, fx, (uint8_t)to, core->now);
}

/* Clients are then held only for a short checkpoint. In a shutdown nobody waits for a return. */
static void
begin_checkpoint(struct core *core, struct effect_list *fx)
{
    if (core_has_lease(core) && core->pg.run == PG_RUN_UP && !core->pg.is_in_recovery &&
        !health_bars_writes(core->sick.verdict) && !core->stop.leads_shutdown &&
        core->hold.id == 0) {
        (void)effect_pg(core, fx, PG_OP_CHECKPOINT, NULL);
    }
}

static void
on_late(struct core *core, struct effect_list *fx, uint8_t from)
{
    if (from == STOP_TURN) {
        effect_log(fx,
                   LOG_LEVEL_WARN,
                   0,
                   "stop_overdue",
                   "timed out waiting for a safe moment to stop; stopping now, which may interrupt "
                   "writes");
    } else if (from == STOP_ASK) {
        begin_checkpoint(core, fx);
    } else if (from == STOP_SERVER) {
        effect_pg_kill(core, fx, "the agent is stopping");
    }
}

void
stop_begin(struct core *core, struct effect_list *fx, uint8_t status, bool takes_turn)
{
    if (status != 0) {
        core->stop.status = status;
    }
    if (core->stop.machine.state == STOP_NONE) {
        core->stop.asked_at = core->now;
    }
    if (!takes_turn && !core_is_stopping(core)) {
        move(core, fx, STOP_ASK);
    } else if (core->stop.machine.state == STOP_NONE) {
        move(core, fx, STOP_TURN);
    }
}

void
stop_await_turn(struct core *core, struct effect_list *fx)
{
    const bool waits = core->stop.machine.state == STOP_TURN;
    const struct stop_turn turn = waits ? stop_turn_decide(core) : (struct stop_turn){0};
    const char *obstacle = turn.obstacle;

    if (obstacle != NULL && obstacle != core->stop.obstacle) {
        effect_log_rule(fx, "stop_waits", RULE_STOP_AWAITS_TURN, obstacle);
    }
    core->stop.obstacle = obstacle;
    core->stop.follows_shutdown = turn.follows_shutdown;
    if (waits && obstacle == NULL && mono_sub(core->now, core->stop.machine.since) >= ANNOUNCE_MS) {
        core->stop.leads_shutdown = turn.leads_shutdown;
        move(core, fx, STOP_ASK);
    }
}

/* True while the handover goes on, or may still begin. */
static bool
hand_over_first(struct core *core, struct effect_list *fx)
{
    const bool is_open = core_suits_holder(core, &core->pg) && core->state.is_opened &&
                         core_has_lease(core) && !core->server.is_killing;

    if (core->config.on_stop != ON_STOP_HANDOVER || !core_is_holder(core)) {
        return false;
    }
    if (core->handover.machine.state != HANDOVER_NONE) {
        handover_step(core, fx);
    } else if (core->stop.machine.state == STOP_HAND_OVER || !is_open) {
        return false; /* it was called off: a stopped server need not serve again */
    } else {
        handover_follow_log(core, fx);
    }
    if (core->handover.machine.state != HANDOVER_NONE) {
        if (core->stop.machine.state == STOP_ASK) {
            move(core, fx, STOP_HAND_OVER);
        }
        if (core->handover.machine.state <= HANDOVER_QUIET) { /* those have their own limits */
            machine_excuse(&core->stop.machine, mono_sub(core->now, core->stop.machine.since));
        }
        return true;
    }
    if (core->stop.machine.state == STOP_HAND_OVER || !core_may_get_successor(core) ||
        core->stop.leads_shutdown || core->state.is_paused ||
        core->stop.status != 0) { /* the log would name it in vain */
        return false;
    }
    core_explain(core, fx, RULE_STOP_REQUESTS_HANDOVER);
    return true;
}

/* Before its first process is there, a server that is being started counts as one that runs: its
 * reign is given back when it has ended (INV-5). */
static bool
is_server_there(const struct core *core)
{
    return core->config.kind == MEMBER_DATABASE &&
           (core->pg.run != PG_RUN_STOPPED || core->server.op == PG_OP_START_PRIMARY ||
            core->server.op == PG_OP_START_STANDBY);
}

/* True while it runs. */
static bool
end_server(struct core *core, struct effect_list *fx)
{
    if (!is_server_there(core)) {
        return false;
    }
    core_explain(core, fx, RULE_STOPPING);
    if (core->pg.run == PG_RUN_UP && core->stop.machine.state == STOP_SERVER) {
        (void)effect_pg(core, fx, PG_OP_STOP_FAST, NULL);
    } else if (core->server.op != PG_OP_STOP_FAST || core->stop.machine.state == STOP_KILL) {
        effect_pg_kill(core, fx, "the agent is stopping");
    }
    return true;
}

/* Under `declared` only a switchover moves the reign. A holder that cannot read the log does not
 * learn of one: it stops first, and the leader completes it (governor_take_vacancy()).
 * Without a successor the reign is kept, because a new one would begin with a promotion, which
 * empties the unlogged tables. */
static bool
may_another_take_over(const struct core *core)
{
    const bool is_auto = core->state.declaration.failover == FAILOVER_AUTO;

    if (core->stop.status != 0) {
        return is_auto || (core->server.was_primary_up && core_has_successor(core));
    }
    return is_auto && !core->stop.leads_shutdown && core_has_successor(core);
}

/* While the cluster is paused nobody would be appointed, and this member never again. Of an
 * unopened reign the timeline is on no record: only it can go on with it. After a stop that was not
 * clean it is given back for the sake of the last mile. */
static void
give_back(struct core *core, struct effect_list *fx)
{
    REQUIRE(!is_server_there(core),
            "INV-5: an agent that stops gives its reign back after its server");
    if (core_is_holder(core) && core->config.on_stop == ON_STOP_HANDOVER &&
        may_another_take_over(core) && !core->state.is_paused && core->state.is_opened) {
        if (core->pg.is_shut_down) {
            const bool is_last = core->pg.data != PG_DATA_PRIMARY || whole_is_proven(core);

            vacate_begin(core, fx, is_last ? core->pg.checkpoint_lsn : 0, "the agent is stopping");
        } else if (core->config.mile_bytes != 0 && core->stop.status == 0 &&
                   core_has_successor(core)) {
            vacate_begin(core, fx, 0, "the agent is stopping, and PostgreSQL did not stop cleanly");
        }
    }
    if (core->vacate.reign != 0 && core->vacate.reign == core->state.reign) {
        core->stop.vacated = core->vacate.reign;
        move(core, fx, STOP_RELEASE);
    } else {
        move(core, fx, position_owes_stop(core) ? STOP_RECORD : STOP_END);
    }
}

/* The successor waits for this agent's next start, and so do clients. */
static bool
is_return_awaited(const struct core *core)
{
    struct candidate list[HA_MEMBER_SLOTS];
    const size_t n = candidates_list(core, list);

    return governor_awaits_return(core, list, n);
}

/* The log has the vacancy, and, where somebody can take over, that one has opened its reign. */
static void
await_successor(struct core *core, struct effect_list *fx)
{
    const struct state *s = &core->state;

    REQUIRE(core->stop.vacated != 0, "a successor is awaited for a reign that was given back");
    if (s->reign == core->stop.vacated && !s->is_vacant) {
        core_explain(core, fx, RULE_RELEASING);
        return;
    }
    if (core->stop.machine.state == STOP_RELEASE) {
        move(core, fx, STOP_SUCCESSOR);
        machine_excuse(&core->stop.machine, core->mile.offer.reign != 0 ? core->config.mile_ms : 0);
    }
    if (mile_is_giving(core) && mono_before(core->stop.machine.since, core->now) &&
        mono_sub(core->now, core->vacate.begun_at) < MILE_MS) {
        machine_excuse(&core->stop.machine, mono_sub(core->now, core->stop.machine.since));
    }
    if ((s->reign > core->stop.vacated && s->is_opened) || !core_has_successor(core) ||
        is_return_awaited(core)) {
        move(core, fx, STOP_END);
    } else {
        core_explain(core, fx, RULE_STOP_AWAITS_SUCCESSOR);
    }
}

/* A command of the log does not say who wrote it; the members say what they run. */
static const char *
newer_version(const struct core *core)
{
    for (size_t i = 0; i < core->n_peers; i++) {
        if (core->peers[i].is_heard && core->peers[i].status.level_highest > level_highest()) {
            return core->peers[i].status.version;
        }
    }
    return "the version of the other members";
}

static void
leave(struct core *core, struct effect_list *fx)
{
    const bool runs = core->config.kind == MEMBER_DATABASE && core->pg.run != PG_RUN_STOPPED;
    const char *left = runs ? "; PostgreSQL was killed but does not exit" : "";

    if (core->stop.status == 0) {
        effect_exit(core, fx, runs ? 1 : 0, "shutdown requested%s", left);
    } else {
        effect_exit(core,
                    fx,
                    core->stop.status,
                    "this machine must run another version of Hawser: %s instead of %s%s",
                    newer_version(core),
                    HAWSER_VERSION,
                    left);
    }
}

/* A holder that is stopped hands over first, also with HA_FAILOVER=declared: nothing is lost by it.
 * */
void
stop_step(struct core *core, struct effect_list *fx)
{
    REQUIRE(core_is_stopping(core), "an agent ends its server only when it was asked to stop");
    server_excuse_writing(core, &core->stop.machine);
    if (core->stop.machine.state <= STOP_HAND_OVER) {
        if (core->config.kind == MEMBER_DATABASE && hand_over_first(core, fx)) {
            return;
        }
        if (core->stop.machine.state == STOP_ASK) {
            move(core, fx, STOP_CHECKPOINT);
            begin_checkpoint(core, fx);
        } else {
            move(core, fx, STOP_QUIET);
        }
    }
    if (core->stop.machine.state == STOP_CHECKPOINT) {
        if (core->server.op == PG_OP_CHECKPOINT && !server_checkpoint_is_overdue(core, fx)) {
            core_explain(core, fx, RULE_STOPPING);
            return;
        }
        move(core, fx, STOP_QUIET);
    }
    if (core->stop.machine.state == STOP_QUIET) {
        hold_begin(core, fx);
        if (core->pg.run == PG_RUN_UP && hold_judge(core, fx, false) == HOLD_WAIT) {
            return;
        }
        move(core, fx, STOP_SERVER);
    }
    if (core->stop.machine.state <= STOP_KILL) {
        if (end_server(core, fx)) {
            return;
        }
        give_back(core, fx);
    }
    if (core->stop.machine.state == STOP_RECORD) {
        if (!position_owes_stop(core)) {
            move(core, fx, STOP_END);
        }
    } else if (core->stop.machine.state != STOP_END) {
        await_successor(core, fx);
    }
    if (core->stop.machine.state == STOP_END) {
        leave(core, fx);
    }
}
