/*
 * The planned switchover, as its old primary lives it: unlogged tables and a checkpoint while
 * clients are served, gateways hold them, fast stop under a kept lease (else the last WAL would not
 * leave), the successor's word that it has everything, release. Whenever a step cannot be done, the
 * old primary serves again: nothing is lost.
 */
#include "agent/core/switchover/rules_handover.h"

#include <string.h>

#include "agent/core/health/rules_sick.h"
#include "agent/core/lease/rules_vacate.h"
#include "agent/core/switchover/rules_hold.h"
#include "agent/core/switchover/rules_unlogged.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/machine.h"
#include "agent/core/view/proposer.h"
#include "agent/core/view/server.h"
#include "base/require.h"

#define CHECKPOINT_SICK_MS 5000 /* clients may not be served, so the stop writes the rest */
#define CONFIRM_LEAVING_MS 3000 /* an agent that was told to end has less time */

#define CONFIRM_KILLED_MS 2000 /* what the successor lacks then is not on its way */
/* From the stop on. Then gateways would let their clients fail, so the old primary serves again. */
#define REPLAY_MS (HOLD_WORK_MS - 5000)
#define REPLAY_END_MS 1000 /* the last of a backlog does not count as work */

#define OVER MACHINE_BIT(HANDOVER_NONE)

static void on_late(struct core *core, struct effect_list *fx, uint8_t from);

/* clang-format off */
static const struct machine_row ROWS[] = {
    [HANDOVER_NONE] = MACHINE_RESTS("none", MACHINE_BIT(HANDOVER_CONVERT) | MACHINE_BIT(HANDOVER_CHECKPOINT)),
    [HANDOVER_CONVERT] = MACHINE_WAITS("convert", OVER, WAITS_FOR_SERVER, UNLOGGED_MS, HANDOVER_CHECKPOINT),
    /* A large one takes its time; clients are served. */
    [HANDOVER_CHECKPOINT] = MACHINE_WAITS("checkpoint", MACHINE_BIT(HANDOVER_CONVERT) | MACHINE_BIT(HANDOVER_QUIET) | OVER,
                                          WAITS_FOR_OPERATION, 120000, HANDOVER_NONE),
    [HANDOVER_QUIET] = MACHINE_WAITS("quiet", MACHINE_BIT(HANDOVER_STOP) | OVER,
                                     WAITS_FOR_GATEWAYS, HOLD_VERDICT_MS, HANDOVER_NONE),
    [HANDOVER_STOP] = MACHINE_WAITS("stop", MACHINE_BIT(HANDOVER_CONFIRM) | OVER,
                                    WAITS_FOR_OPERATION, 10000, HANDOVER_KILL),
    /* rules_ending.c lets the lease run out meanwhile: another member takes over. */
    [HANDOVER_KILL] = WAITS_FOR_OPERATOR(HANDOVER_KILL, "kill", MACHINE_BIT(HANDOVER_CONFIRM) | OVER,
                                         WAITS_FOR_SERVER, 10000, RULE_KILL_HANGS),
    [HANDOVER_CONFIRM] = MACHINE_WAITS("confirm", OVER, WAITS_FOR_PEER, 10000, HANDOVER_NONE),
};
/* clang-format on */

const struct machine_table HANDOVER_MACHINE = {
    .name = "handover",
    .about = "a planned switchover, on its old primary",
    .rows = ROWS,
    .n = HANDOVER_COUNT,
    .at = offsetof(struct core, handover.machine),
    .on_late = on_late,
};

static void
move(struct core *core, struct effect_list *fx, enum handover_state to)
{
    machine_move(&HANDOVER_MACHINE, &core->handover.machine, fx, (uint8_t)to, core->now);
}

void
handover_end(struct core *core, struct effect_list *fx)
{
    core->handover.off = 0;
    core->handover.busy_generation = 0;
    if (core->handover.machine.state != HANDOVER_NONE) {
        move(core, fx, HANDOVER_NONE);
    }
}

/* Its status counts while it is fresh and comes from the member that the log names. */
static const struct peer_view *
successor(const struct core *core)
{
    const struct peer_view *p = core_peer(core, core->state.handover);

    return peer_is_fresh(core, p) && p->status.id == core->state.handover ? p : NULL;
}

/* Whenever a step fails the old primary serves again: nothing was given back yet, so nothing is
 * lost. The rules of every day start its server, and replace one that does not start. */
static void
call_off(struct core *core, struct effect_list *fx, const char *why)
{
    core_explain(core, fx, RULE_HANDOVER_CANCELED, why);
    handover_end(core, fx);
    core->handover.off = core->state.handover;
}

/* The checkpoint runs while clients are served: the one at shutdown, which they wait for, is short
 * then. */
static void
begin_checkpoint(struct core *core, struct effect_list *fx)
{
    if (core->handover.machine.state != HANDOVER_CHECKPOINT) {
        move(core, fx, HANDOVER_CHECKPOINT);
    }
    (void)effect_pg(core, fx, PG_OP_CHECKPOINT, NULL);
    core_explain(core, fx, RULE_HANDOVER_CHECKPOINT);
}

static void
await_conversion(struct core *core, struct effect_list *fx)
{
    move(core, fx, HANDOVER_CONVERT);
    core_explain(core, fx, RULE_HANDOVER_CONVERT);
}

static void
on_late(struct core *core, struct effect_list *fx, uint8_t from)
{
    if (from == HANDOVER_CONVERT) {
        begin_checkpoint(core, fx);
    } else if (from == HANDOVER_CHECKPOINT) {
        call_off(core, fx, "the checkpoint took too long");
    } else if (from == HANDOVER_QUIET) {
        call_off(core, fx, "PostgreSQL could not be stopped");
    } else if (from == HANDOVER_CONFIRM) {
        call_off(core, fx, "the chosen standby did not confirm that it has all WAL");
    } else {
        effect_pg_kill(core, fx, "the fast shutdown is taking too long");
    }
}

bool
handover_is_asked(const struct core *core)
{
    return core->state.handover != 0 && core->state.handover != core->handover.off;
}

/* Where no unlogged table is known, the search for new ones runs beside the checkpoint. */
static void
begin(struct core *core, struct effect_list *fx)
{
    REQUIRE(core_has_lease(core) && core->state.is_opened,
            "a switchover begins while the primary serves");
    REQUIRE(core->state.handover != core->durable.id, "a switchover goes to another member");
    sick_release_ballast(core, fx);
    if (unlogged_begin(core, fx, successor(core))) {
        await_conversion(core, fx);
    } else {
        begin_checkpoint(core, fx);
    }
}

/* Clients are served again by now: the log hears second that nobody is to take over. */
void
handover_follow_log(struct core *core, struct effect_list *fx)
{
    REQUIRE(core->handover.machine.state == HANDOVER_NONE, "one switchover at a time");
    if (core->state.handover == 0) {
        core->handover.off = 0;
    } else if (!handover_is_asked(core)) {
        struct command c = {.type = COMMAND_HANDOVER};

        c.handover.reign = core->state.reign;
        (void)effect_propose(core, fx, &c);
    } else if (core->state.is_opened && !core->server.is_killing) {
        begin(core, fx);
    }
}

/* Why the primary must not stop now, or NULL. */
static const char *
obstacle(const struct core *core)
{
    const struct peer_view *to = successor(core);

    if (to == NULL || to->status.pg.run != PG_RUN_UP || !to->status.pg.is_streaming) {
        return "the chosen standby is not replicating";
    }
    if (to->status.pg.replay != PG_REPLAY_RUNS) {
        return "the chosen standby is not replaying WAL";
    }
    return core->raft.leader == 0
               ? "the members are electing a coordinator, or too few of them can reach each other"
               : NULL;
}

/* A primary that has to leave would end those transactions anyway. Without a new declaration the
 * switchover is the way back to the declared primary. */
static bool
yields_to_transactions(const struct core *core)
{
    if (core_is_stopping(core) || core->sick.is_leaving) {
        return false;
    }
    if (core->state.declaration.failover == FAILOVER_DECLARED &&
        core->state.generation == core->state.acted_generation) {
        return core->config.on_return != ON_RETURN_NOW;
    }
    return core->config.on_busy == ON_BUSY_CALL_OFF;
}

/* Clients that no gateway holds lose their sessions from here on. */
static void
stop_when_quiet(struct core *core, struct effect_list *fx)
{
    const enum hold_verdict verdict = hold_judge(core, fx, yields_to_transactions(core));

    if (verdict == HOLD_WAIT) {
        return;
    }
    if (verdict == HOLD_CALL_OFF) {
        call_off(core, fx, "a transaction did not finish within HA_PAUSE_MS");
        core->handover.busy_generation = core->state.generation;
    } else if (obstacle(core) != NULL) {
        call_off(core, fx, obstacle(core));
    } else if (effect_pg(core, fx, PG_OP_STOP_FAST, NULL)) {
        move(core, fx, HANDOVER_STOP);
        server_stops_by_plan(core);
        core_explain(core, fx, RULE_HANDOVER_STOP, successor(core)->address);
    }
}

/* No client is held for a switchover that is known to fail. */
static void
stop_serving(struct core *core, struct effect_list *fx)
{
    if (obstacle(core) != NULL) {
        call_off(core, fx, obstacle(core));
        return;
    }
    move(core, fx, HANDOVER_QUIET);
    hold_begin(core, fx);
    stop_when_quiet(core, fx);
}

void
handover_on_done(struct core *core, struct effect_list *fx, uint8_t op, int rc)
{
    if (core->handover.machine.state == HANDOVER_CHECKPOINT && op == PG_OP_CHECKPOINT) {
        if (!server_may_stop_after(core, rc)) {
            call_off(core, fx, "the checkpoint failed");
        } else if (unlogged_is_converting(core)) {
            await_conversion(core, fx);
        } else {
            stop_serving(core, fx);
        }
        return;
    }
    if (core->handover.machine.state == HANDOVER_STOP && op == PG_OP_STOP_FAST && rc != HA_OK) {
        call_off(core, fx, "PostgreSQL did not stop cleanly");
    }
}

/* Thousands of sessions need seconds to end, and a kill is no faster. An agent that was told to end
 * has more time only for the checkpoint. */
static void
follow_progress(struct core *core)
{
    const int64_t later_ms = mono_sub(core->server.machine.since, core->handover.machine.since);

    if (core->server.machine.state == PG_OP_STOP_FAST && later_ms > 0 && !core_is_stopping(core)) {
        machine_excuse(&core->handover.machine, later_ms);
    }
    server_excuse_writing(core, &core->handover.machine);
}

/* A position within the stopped server's very last record; 0 = not known. That is the shutdown
 * checkpoint, or after a kill the last one that crash recovery would replay (rules_mile.c). */
static uint64_t
last_record_lsn(const struct core *core)
{
    const struct mile_offer *offer = &core->mile.offer;

    if (core->pg.is_shut_down) {
        return core->pg.checkpoint_lsn;
    }
    return offer->reign == core->state.reign && offer->end_lsn != 0 &&
                   !state_is_demoting(&core->state)
               ? offer->end_lsn - 1
               : 0;
}

/* The successor was close when the checkpoint began, but may have fallen behind since. */
static void
follow_replay(struct core *core, const struct peer_view *to)
{
    struct machine *machine = &core->handover.machine;
    const struct mono until = mono_add(core->now, REPLAY_END_MS);
    const int64_t more_ms = mono_sub(until, machine->since) - ROWS[HANDOVER_CONFIRM].at_most_ms;

    if (to != NULL && to->status.is_working && more_ms > 0 &&
        mono_sub(until, core->server.op_at) <= REPLAY_MS) {
        machine_excuse(machine, more_ms);
    }
}

/* Stopped: does the successor have the very last record? */
static void
confirm(struct core *core, struct effect_list *fx)
{
    const struct peer_view *to = successor(core);
    const uint64_t last_lsn = last_record_lsn(core);
    const int64_t for_ms = mono_sub(core->now, core->handover.machine.since);

    if (core->state.is_paused) { /* nobody would be appointed */
        call_off(core, fx, "the cluster is paused");
        return;
    }
    if (to != NULL && last_lsn != 0 && to->status.pg.timeline == core->state.timeline &&
        to->status.pg.replay_lsn > last_lsn) {
        core_explain(core, fx, RULE_HANDOVER_RELEASE, to->address);
        vacate_begin(core, fx, last_lsn, "handover");
        handover_end(core, fx);
        return;
    }
    if (core->state.handover == 0) { /* another was declared meanwhile: nobody will answer */
        call_off(core, fx, "the request was withdrawn");
        return;
    }
    if (!core->pg.is_shut_down && for_ms > CONFIRM_KILLED_MS) {
        call_off(core, fx, "PostgreSQL did not stop cleanly");
        return;
    }
    if (core_is_stopping(core) && for_ms > CONFIRM_LEAVING_MS) {
        call_off(core, fx, "the chosen standby did not confirm that it has all WAL");
        return;
    }
    follow_replay(core, to);
    core_explain(core, fx, RULE_HANDOVER_CONFIRM);
}

void
handover_step(struct core *core, struct effect_list *fx)
{
    const int64_t for_ms = mono_sub(core->now, core->handover.machine.since);
    const bool is_stopped = core->pg.run == PG_RUN_STOPPED && core->server.op == PG_OP_NONE;

    switch ((enum handover_state)core->handover.machine.state) {
    case HANDOVER_CONVERT:
    case HANDOVER_CHECKPOINT:
    case HANDOVER_QUIET:
        if (core->state.is_paused) {
            call_off(core, fx, "the cluster is paused");
        } else if (core->state.handover == 0 || is_stopped) {
            call_off(core, fx, is_stopped ? "PostgreSQL exited" : "the request was withdrawn");
        } else if (core->handover.machine.state == HANDOVER_QUIET) {
            stop_when_quiet(core, fx);
        } else if (core->handover.machine.state == HANDOVER_CONVERT) {
            if (!unlogged_is_awaited(core, successor(core))) {
                begin_checkpoint(core, fx);
            }
        } else if (core_is_stopping(core) && !core->sick.is_leaving
                       ? server_checkpoint_is_overdue(core, fx)
                       : core->status.is_leaving && for_ms > CHECKPOINT_SICK_MS) {
            stop_serving(core, fx);
        } else if (!core->status.is_leaving) {
            server_excuse_writing(core, &core->handover.machine);
        }
        break;
    case HANDOVER_STOP:
    case HANDOVER_KILL:
        if (is_stopped && core->pg.is_shut_down) {
            move(core, fx, HANDOVER_CONFIRM);
            confirm(core, fx);
        } else if (is_stopped && core->handover.machine.state == HANDOVER_KILL &&
                   !core_is_stopping(core)) {
            move(core, fx, HANDOVER_CONFIRM); /* the end of its WAL is being looked for */
        } else if (is_stopped) {
            call_off(core, fx, "PostgreSQL did not stop cleanly");
        } else if (core->handover.machine.state == HANDOVER_STOP) {
            follow_progress(core);
        }
        break;
    case HANDOVER_CONFIRM:
        confirm(core, fx);
        break;
    case HANDOVER_NONE:
    case HANDOVER_COUNT:
    default:
        break;
    }
}
