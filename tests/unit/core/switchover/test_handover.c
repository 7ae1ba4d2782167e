/*
 * Goal:   a primary that hands over gives its reign back on its successor's word alone, and serves
 *         again where any step fails: by plan nothing is lost.
 * Method: one row a condition over the moment after the clean stop (n1 reigned, n2 is to follow),
 *         one step.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/core.h"
#include "agent/core/lease/rules_lease.h"
#include "agent/core/lease/rules_vacate.h"
#include "agent/core/machines.h"
#include "agent/core/standby/rules_standby.h"
#include "agent/core/switchover/rules_handover.h"
#include "base/err.h"
#include "tests/unit/core/governor_scenes.h"

#define LAST_LSN 0x5000200 /* of the shutdown checkpoint */

static struct core core;
static struct effect_list fx;

static void
begin(void)
{
    struct status *to;

    scene_healthy(&core, N1);
    core.state.handover = core.state.members[N2].id;
    core.lease.reign = core.state.reign;
    core.lease.deadline = mono_ms(core.now.ms + 1700);
    core.pg.run = PG_RUN_STOPPED;
    core.pg.is_shut_down = true;
    core.pg.checkpoint_lsn = LAST_LSN;
    core.handover.machine.state = HANDOVER_STOP;
    core.handover.machine.since = core.now;
    to = &scene_peer(&core, N2)->status;
    to->pg.timeline = core.state.timeline;
    to->pg.replay_lsn = LAST_LSN + 1;
    fx.n = 0;
}

static bool
is_given_back(void)
{
    rules_machines(&core, &fx);
    handover_step(&core, &fx);
    return core.vacate.reign == core.state.reign &&
           core.durable.released_reign == core.state.reign && core.vacate.final_lsn == LAST_LSN;
}

static void
the_word_of_the_successor_is_waited_for(void **state)
{
    struct status *to = NULL;

    (void)state;
    begin();
    assert_true(is_given_back());
    begin(); /* the last record itself is not replayed yet */
    to = &scene_peer(&core, N2)->status;
    to->pg.replay_lsn = LAST_LSN;
    assert_false(is_given_back());
    assert_int_equal(core.rule, 352);
    to->pg.replay_lsn = LAST_LSN + 1; /* and now it is */
    assert_true(is_given_back());
    begin(); /* received is not replayed */
    to->pg.replay_lsn = 0;
    to->pg.lsn = LAST_LSN + 1;
    assert_false(is_given_back());
    begin(); /* a position of another timeline proves nothing */
    to->pg.timeline++;
    assert_false(is_given_back());
}

static bool
is_started(void)
{
    standby_step(&core, &fx);
    return core.server.op == PG_OP_START_STANDBY;
}

/* The reign is given back, and n1's data are those of a primary that stopped cleanly. */
static void
hand_over(void)
{
    begin();
    core.pg.data = PG_DATA_PRIMARY;
    core.pg.control_timeline = core.state.timeline;
    core.whole.has_served = true;
    assert_true(is_given_back());
}

static void
appoint_successor(void)
{
    core.state.reign++;
    core.state.holder = core.state.members[N2].id;
    core.state.is_opened = false;
}

static void
the_old_primary_starts_when_the_new_one_is_open_or_late(void **state)
{
    (void)state;
    hand_over();
    assert_false(is_started());
    appoint_successor();
    assert_false(is_started());
    core.state.is_opened = true;
    assert_true(is_started());
    hand_over(); /* the successor does not come */
    core.now = mono_add(core.now, 1000);
    assert_true(is_started());
    hand_over(); /* the successor's commits will wait for it */
    core.state.sync_count = 1;
    assert_false(is_started());
    appoint_successor();
    assert_true(is_started());
    begin(); /* after a crash, too: its data may have to be rewound first */
    core.pg.data = PG_DATA_PRIMARY;
    core.pg.is_shut_down = false;
    core.pg.control_timeline = core.state.timeline;
    core.whole.has_served = true;
    vacate_begin(&core, &fx, 0, "PostgreSQL ended on the primary");
    assert_false(is_started());
    core.now = mono_add(core.now, 1000);
    assert_true(is_started());
}

static void
nobody_elses_word_counts(void **state)
{
    (void)state;
    begin(); /* n3 has it, n2 has not */
    scene_peer(&core, N2)->status.pg.replay_lsn = LAST_LSN;
    scene_peer(&core, N3)->status.pg.timeline = core.state.timeline;
    scene_peer(&core, N3)->status.pg.replay_lsn = LAST_LSN + 1;
    assert_false(is_given_back());
    begin(); /* a word of a while ago */
    silence(&core, N2);
    assert_false(is_given_back());
    begin(); /* another member at that address */
    scene_peer(&core, N2)->status.id++;
    assert_false(is_given_back());
}

static void
a_stop_that_was_not_clean_gives_nothing_back(void **state)
{
    (void)state;
    begin();
    core.pg.is_shut_down = false;
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_NONE);
    begin(); /* still writing its last records */
    core.pg.run = PG_RUN_UP;
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_STOP);
}

/* The server was killed; the successor has replayed up to LAST_LSN + 1. */
static void
kill_with_wal_up_to(uint64_t end_lsn)
{
    begin();
    core.pg.is_shut_down = false;
    core.pg.checkpoint_lsn = LAST_LSN - 0x100;
    core.handover.machine.state = HANDOVER_KILL;
    assert_false(is_given_back());
    core.mile.offer = (struct mile_offer){.reign = core.state.reign, .end_lsn = end_lsn};
}

static void
after_a_kill_the_end_of_the_wal_is_the_last_record(void **state)
{
    static const uint64_t UNPROVEN[] = {0, LAST_LSN + 2};

    (void)state;
    kill_with_wal_up_to(LAST_LSN + 1);
    assert_true(is_given_back());
    for (size_t i = 0; i < HA_COUNT_OF(UNPROVEN); i++) {
        kill_with_wal_up_to(UNPROVEN[i]);
        assert_false(is_given_back());
        core.now = mono_add(core.now, 2001);
        assert_false(is_given_back());
        assert_int_equal(core.handover.machine.state, HANDOVER_NONE);
        assert_int_equal(core.durable.released_reign, 0);
    }
}

static void
without_the_word_it_serves_again(void **state)
{
    (void)state;
    begin();
    scene_peer(&core, N2)->status.pg.replay_lsn = LAST_LSN;
    assert_false(is_given_back());
    core.now = mono_ms(core.now.ms + 9999);
    scene_peer(&core, N2)->heard_at = core.now;
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_CONFIRM);
    core.now = mono_ms(core.now.ms + 1);
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_NONE);
    assert_int_equal(core.durable.released_reign, 0);
}

static void
a_successor_that_replays_is_waited_for_while_gateways_hold_the_clients(void **state)
{
    static const struct {
        int64_t works_ms;
        int64_t called_off_ms;
    } CASES[] = {{0, 10000}, {15000, 16000}, {900000, 25000}};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        begin();
        struct peer_view *to = scene_peer(&core, N2);

        core.server.op_at = core.now;
        to->status.pg.replay_lsn = LAST_LSN;
        for (int64_t ms = 0; ms <= CASES[i].called_off_ms; ms += 100) {
            assert_int_not_equal(core.handover.machine.state, HANDOVER_NONE);
            to->heard_at = core.now = mono_add(core.server.op_at, ms);
            to->status.is_working = ms <= CASES[i].works_ms;
            fx.n = 0;
            assert_false(is_given_back());
        }
        assert_int_equal(core.handover.machine.state, HANDOVER_NONE);
    }
}

/* Another is declared while the server is stopped: nobody will give the word that is waited for. */
static void
withdrawn_it_serves_again_at_once(void **state)
{
    (void)state;
    begin();
    core.state.handover = 0;
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_NONE);
    begin(); /* the same a moment later */
    scene_peer(&core, N2)->status.pg.replay_lsn = LAST_LSN;
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_CONFIRM);
    core.state.handover = 0;
    assert_false(is_given_back());
    assert_int_equal(core.handover.machine.state, HANDOVER_NONE);
    assert_int_equal(core.durable.released_reign, 0);
}

/* Nobody would appoint the successor, and clients would wait for a leader. */
static void
nothing_is_stopped_while_raft_has_no_leader(void **state)
{
    (void)state;
    for (unsigned has_leader = 0; has_leader < 2; has_leader++) {
        begin();
        core.handover.machine.state = HANDOVER_CHECKPOINT;
        core.pg.run = PG_RUN_UP;
        scene_peer(&core, N2)->status.pg.is_streaming = true;
        core.raft.leader = has_leader ? core.state.members[N3].id : 0;
        handover_on_done(&core, &fx, PG_OP_CHECKPOINT, HA_OK);
        assert_int_equal(core.server.op, has_leader ? PG_OP_STOP_FAST : PG_OP_NONE);
        assert_int_equal(core.handover.machine.state, has_leader ? HANDOVER_STOP : HANDOVER_NONE);
        assert_int_equal(handover_is_asked(&core), has_leader);
    }
}

/* The log still asks for it: it is taken back there, and not begun once more. */
static void
one_that_was_called_off_is_taken_back_in_the_log(void **state)
{
    (void)state;
    begin();
    core.handover.machine.state = HANDOVER_CHECKPOINT;
    core.pg.run = PG_RUN_UP;
    core.raft.leader = 0;
    handover_on_done(&core, &fx, PG_OP_CHECKPOINT, HA_OK);
    fx.n = 0;
    handover_follow_log(&core, &fx);
    assert_int_equal(fx.n, 1);
    assert_int_equal(fx.at[0].type, EFFECT_PROPOSE);
    assert_int_equal(fx.at[0].propose.type, COMMAND_HANDOVER);
    assert_int_equal(fx.at[0].propose.handover.to, 0);
    core.state.handover = 0;
    handover_follow_log(&core, &fx);
    core.state.handover = core.state.members[N2].id; /* the next one */
    handover_follow_log(&core, &fx);
    assert_int_equal(core.handover.machine.state, HANDOVER_CHECKPOINT);
}

static void
a_request_that_overtakes_the_appointment_is_granted_after_it(void **state)
{
    static struct state next;
    struct event e = {.type = EVENT_STATE, .state = {.state = &next, .index = 1000}};
    struct lease_request rq = {.lease_ms = 2000, .seq = 1};

    (void)state;
    scene_healthy(&core, N3);
    next = core.state;
    rq.reign = ++next.reign;
    rq.holder = next.holder = next.members[N2].id;
    next.is_opened = false;
    rq.members_generation = next.members_generation;
    rq.level = state_level(&next);
    fx.n = 0;
    lease_on_request(&core, &fx, SCENE_IPS[N2], &rq);
    assert_true(fx.n == 0 && core.durable.promised_reign < rq.reign);
    e.now = core.now;
    decide_step(&core, &e, &fx);
    assert_true(core.promise.reign < rq.reign); /* the disk comes first */
    decide_step(&core, &(struct event){.type = EVENT_PERSISTED, .now = core.now}, &fx);
    assert_int_equal(core.promise.reign, rq.reign);
}

static void
a_leader_whose_own_word_was_missing_waits_for_no_tick(void **state)
{
    (void)state;
    scene_healthy(&core, N2);
    core.status_at = core.now;
    core.status.expects_lapse = true;
    assert_int_equal(mono_sub(core_wakeup_at(&core), core.now), 1);
    core.now.ms++; /* once */
    assert_true(mono_sub(core_wakeup_at(&core), core.now) > 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_word_of_the_successor_is_waited_for),
        cmocka_unit_test(the_old_primary_starts_when_the_new_one_is_open_or_late),
        cmocka_unit_test(nobody_elses_word_counts),
        cmocka_unit_test(a_stop_that_was_not_clean_gives_nothing_back),
        cmocka_unit_test(after_a_kill_the_end_of_the_wal_is_the_last_record),
        cmocka_unit_test(without_the_word_it_serves_again),
        cmocka_unit_test(a_successor_that_replays_is_waited_for_while_gateways_hold_the_clients),
        cmocka_unit_test(withdrawn_it_serves_again_at_once),
        cmocka_unit_test(nothing_is_stopped_while_raft_has_no_leader),
        cmocka_unit_test(one_that_was_called_off_is_taken_back_in_the_log),
        cmocka_unit_test(a_request_that_overtakes_the_appointment_is_granted_after_it),
        cmocka_unit_test(a_leader_whose_own_word_was_missing_waits_for_no_tick),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
