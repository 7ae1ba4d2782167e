/*
 * Goal:   an agent that is told to end hands its reign over while clients are served, under
 *         either policy; nothing is stuck when nobody can take it; the declared primary gets
 *         it back.
 *         A restart of PostgreSQL that a person asks for moves nobody.
 * Method: real cores on virtual time (tests/lib/corelab.h), SIGTERM as an event.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/replication/candidate.h"
#include "tests/lib/corelab.h"

#define OUTAGE_MS 1000

static struct lab lab;

static void
begin(uint8_t failover)
{
    lab_init(&lab, 3, 0, failover);
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_run(&lab, 10000);
}

static void
end(void)
{
    assert_int_equal(lab.violations, 0);
}

/* Tells it to end; returns the longest time without a primary until the agent is gone. */
static int64_t
stop_and_measure(unsigned i, int64_t limit_ms)
{
    int64_t longest = 0;
    int64_t since = -1;
    const int64_t begun = lab.now_ms;

    lab_stop(&lab, i);
    while (lab.nodes[i].is_on || lab_primary(&lab) < 0) {
        lab_run(&lab, 1);
        if (lab_primary(&lab) >= 0) {
            since = -1;
        } else if (since < 0) {
            since = lab.now_ms;
        } else if (lab.now_ms - since > longest) {
            longest = lab.now_ms - since;
        }
        assert_true(lab.now_ms - begun < limit_ms);
    }
    assert_int_equal(lab.nodes[i].exit_status, 0);
    return longest;
}

/* The log says what its program cannot read: nobody can name its successor to it. */
static void
a_holder_that_cannot_read_the_log_hands_over(void **state)
{
    (void)state;
    for (unsigned is_auto = 0; is_auto < 2; is_auto++) {
        int64_t begun;

        begin(is_auto ? FAILOVER_AUTO : FAILOVER_DECLARED);
        begun = lab.now_ms;
        lab_outdate(&lab, 0);
        while (lab_primary(&lab) <= 0) {
            lab_run(&lab, 10);
            assert_true(lab.now_ms - begun < OUTAGE_MS);
        }
        print_message("another primary after %d ms\n", (int)(lab.now_ms - begun));
        lab_run(&lab, 10000);
        assert_false(lab.nodes[0].is_on);
        assert_int_equal(lab.nodes[0].exit_status, SIM_EXIT_LEVEL);
        end();
    }
}

static void
a_rolling_restart_costs_less_than_a_second_each(void **state)
{
    (void)state;
    for (unsigned auto_mode = 0; auto_mode < 2; auto_mode++) {
        begin(auto_mode ? FAILOVER_AUTO : FAILOVER_DECLARED);
        for (unsigned i = 0; i < 3; i++) {
            assert_true(stop_and_measure(i, 10000) < OUTAGE_MS);
            /* Two that promise no new lease yet, having just started, would make it longer. */
            lab_run(&lab, 2500);
            lab_power_on(&lab, i);
            /* Under `declared` the first one gets its reign back before the second one stops. */
            assert_true(lab_run_until_healthy(&lab, auto_mode ? -1 : 0, 20000));
        }
        end();
    }
}

static void
every_record_is_handed_over(void **state)
{
    uint64_t lsn;

    (void)state;
    begin(FAILOVER_DECLARED);
    (void)stop_and_measure(0, 10000);
    lsn = lab.nodes[0].pg.lsn; /* the shutdown record's end */
    assert_true(lab.nodes[1].core.state.history[1].fork_lsn >= lsn);
    assert_string_equal(lab.nodes[1].core.state.history[1].why, "handover");
    end();
}

static void
stop_in_turn(unsigned i)
{
    agent_give(&lab.nodes[i], &(struct event){.type = EVENT_STOP, .stop.takes_turn = true});
}

static void
a_stop_and_the_return_wait_for_copies_of_slots_but_a_person_does_not(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].n_slots_uncopied = 1;
    }
    lab_run(&lab, 3000);
    stop_in_turn(0);
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
    lab.nodes[2].n_slots_uncopied = 0;
    lab_run(&lab, 10000);
    assert_int_equal(lab_primary(&lab), 2);

    lab_power_on(&lab, 0);
    assert_false(lab_run_until_healthy(&lab, 0, 120000));
    lab.nodes[0].n_slots_uncopied = 0;
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_request_declare(&lab, 0, 1);
    assert_true(lab_run_until_healthy(&lab, 1, 20000));
    end();
}

static void
a_copy_of_a_slot_that_never_comes_does_not_prevent_the_handover(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab.nodes[1].n_slots_uncopied = lab.nodes[2].n_slots_uncopied = 1;
    lab_run(&lab, 3000);
    stop_in_turn(0);
    lab_run(&lab, 70000);
    assert_false(lab.nodes[0].is_on);
    assert_string_equal(lab.nodes[1].core.state.history[1].why, "handover");
    end();
}

static void
stop_with_a_logical_slot(uint8_t failover)
{
    begin(failover);
    lab.nodes[1].knows_logical_slot = lab.nodes[2].knows_logical_slot = true;
    lab_run(&lab, 3000);
    stop_in_turn(0);
    lab_run(&lab, 60000);
    assert_false(lab.nodes[0].is_on);
}

static void
a_logical_slot_holds_the_role_for_the_declared_primary_for_a_while(void **state)
{
    (void)state;
    stop_with_a_logical_slot(FAILOVER_DECLARED);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    assert_int_equal(lab.nodes[1].core.state.reign, 2);
    end();

    stop_with_a_logical_slot(FAILOVER_DECLARED);
    assert_int_equal(lab_primary(&lab), -1);
    lab_run(&lab, 70000);
    assert_true(lab_primary(&lab) > 0);
    end();

    stop_with_a_logical_slot(FAILOVER_AUTO);
    assert_true(lab_primary(&lab) > 0);
    end();
}

static void
on_stop_stop_keeps_the_reign(void **state)
{
    (void)state;
    lab_init(&lab, 3, 0, FAILOVER_DECLARED);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.on_stop = ON_STOP_STOP;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_stop(&lab, 0);
    lab_run(&lab, 10000);
    assert_false(lab.nodes[0].is_on);
    assert_int_equal(lab_primary(&lab), -1);
    assert_int_equal(lab.nodes[1].core.state.reign, 1);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    assert_int_equal(lab.nodes[1].core.state.reign, 1);
    end();
}

static void
all_told_to_end_at_once_end_and_come_back(void **state)
{
    (void)state;
    for (unsigned auto_mode = 0; auto_mode < 2; auto_mode++) {
        begin(auto_mode ? FAILOVER_AUTO : FAILOVER_DECLARED);
        for (unsigned i = 0; i < 3; i++) {
            lab_stop(&lab, i);
        }
        lab_run(&lab, 10000);
        for (unsigned i = 0; i < 3; i++) {
            assert_false(lab.nodes[i].is_on);
        }
        for (unsigned i = 0; i < 3; i++) {
            lab_power_on(&lab, i);
        }
        assert_true(lab_run_until_healthy(&lab, auto_mode ? -1 : 0, 30000));
        end();
    }
}

static void
without_a_successor_it_stops_at_once_and_serves_again(void **state)
{
    int64_t begun;

    (void)state;
    begin(FAILOVER_DECLARED);
    lab_power_off(&lab, 1);
    lab_power_off(&lab, 2);
    lab_run(&lab, 1000);
    begun = lab.now_ms;
    lab_stop(&lab, 0);
    while (lab.nodes[0].is_on) {
        lab_run(&lab, 10);
        assert_true(lab.now_ms - begun < 5000);
    }
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    end();
}

/* The update before came back a moment ago, and does not stream yet. */
static void
a_successor_that_is_on_its_way_is_waited_for(void **state)
{
    (void)state;
    for (unsigned auto_mode = 0; auto_mode < 2; auto_mode++) {
        for (int64_t after = 0; after < 1500; after += 100) {
            lab_init(&lab, 3, 0, auto_mode ? FAILOVER_AUTO : FAILOVER_DECLARED);
            lab.nodes[2].config.is_nofailover = true;
            for (unsigned i = 0; i < 3; i++) {
                lab_power_on(&lab, i);
            }
            assert_true(lab_run_until_healthy(&lab, 0, 20000));
            lab_run(&lab, 10000);
            lab_stop(&lab, 1);
            while (lab.nodes[1].is_on) {
                lab_run(&lab, 10);
            }
            lab_run(&lab, 1000);
            lab_power_on(&lab, 1);
            lab_run(&lab, 300 + after); /* it is heard of again */
            assert_true(stop_and_measure(0, 12000) < OUTAGE_MS);
            assert_int_equal(lab_primary(&lab), 1);
            end();
        }
    }
}

static void
a_successor_that_dies_meanwhile_holds_nobody_up(void **state)
{
    (void)state;
    /* Every moment of the handover is met. */
    for (int64_t after = 0; after < 600; after += 40) {
        begin(FAILOVER_DECLARED);
        lab_stop(&lab, 0);
        lab_run(&lab, after);
        lab_power_off(&lab, 1);
        lab_power_off(&lab, 2);
        lab_run(&lab, 25000);
        assert_false(lab.nodes[0].is_on);
        for (unsigned i = 0; i < 3; i++) {
            lab_power_on(&lab, i);
        }
        assert_true(lab_run_until_healthy(&lab, 0, 40000));
        end();
    }
}

static void
a_restart_in_place_moves_nobody(void **state)
{
    (void)state;
    for (unsigned auto_mode = 0; auto_mode < 2; auto_mode++) {
        begin(auto_mode ? FAILOVER_AUTO : FAILOVER_DECLARED);
        for (unsigned i = 0; i < 2; i++) { /* the primary, and a standby */
            const uint64_t replies = lab.nodes[i].n_replies;
            bool was_down = false;

            lab_request(&lab, i, REQUEST_RESTART);
            for (int64_t begun = lab.now_ms; lab.nodes[i].n_replies == replies;) {
                lab_run(&lab, 1);
                was_down = was_down || lab.nodes[i].pg.run != PG_RUN_UP;
                assert_true(lab.now_ms - begun < 5000);
            }
            assert_true(was_down);
            assert_int_equal(lab.nodes[i].last_reply_rc, 0);
            assert_int_equal(lab.nodes[i].pg.run, PG_RUN_UP);
            assert_true(lab_run_until_healthy(&lab, 0, 5000));
            assert_int_equal(lab.nodes[0].core.state.reign, 1);
        }
        end();
    }
}

static void
a_restart_tells_at_once_that_the_server_does_not_start(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    const uint64_t replies = lab.nodes[0].n_replies;

    lab.nodes[0].is_start_broken = true;
    lab_request(&lab, 0, REQUEST_RESTART);
    lab_run(&lab, 20000);
    assert_int_equal(lab.nodes[0].n_replies, replies + 1);
    assert_int_equal(lab.nodes[0].last_reply_rc, HA_EFAILED);
    lab.nodes[0].is_start_broken = false;
    assert_true(lab_run_until_healthy(&lab, 0, 60000));
    end();
}

static void
a_restart_is_refused_while_a_switchover_runs(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    lab_request_declare(&lab, 1, 1);
    for (unsigned k = 0; lab.nodes[0].core.handover.machine.state == HANDOVER_NONE; k++) {
        assert_true(k < 5000);
        lab_run(&lab, 1);
    }
    lab_request(&lab, 0, REQUEST_RESTART);
    lab_run(&lab, 1);
    assert_int_not_equal(lab.nodes[0].last_reply_rc, 0);
    assert_true(lab_run_until_healthy(&lab, 1, 10000));
    end();
}

static void
delay_next(uint8_t op, int64_t ms)
{
    for (unsigned k = 0; lab.nodes[0].pg.op != op; k++) {
        assert_true(k < 10000);
        lab_run(&lab, 1);
    }
    lab_delay_op(&lab, 0, ms);
}

static void
write_buffers(unsigned seconds)
{
    for (unsigned k = 0; k < seconds; k++) {
        lab.nodes[0].pg.checkpoint_work++;
        lab_run(&lab, 1000);
    }
}

static void
a_stop_waits_for_checkpoints_that_make_progress(void **state)
{
    (void)state;
    for (unsigned hands_over = 0; hands_over < 2; hands_over++) {
        begin(FAILOVER_DECLARED);
        lab.nodes[0].core.config.on_stop = hands_over ? ON_STOP_HANDOVER : ON_STOP_STOP;
        lab_stop(&lab, 0);
        delay_next(PG_OP_CHECKPOINT, 36000);
        write_buffers(35);
        assert_int_equal(lab_primary(&lab), 0);
        delay_next(PG_OP_STOP_FAST, 50000);
        write_buffers(55);
        assert_false(lab.nodes[0].is_on);
        assert_true(lab.nodes[0].pg.is_shut_down);
        assert_int_equal(lab_primary(&lab) > 0, hands_over);
        end();
    }
}

static void
busy_sessions_do_not_excuse_a_checkpoint_that_hangs(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    lab_stop(&lab, 0);
    delay_next(PG_OP_CHECKPOINT, 100000);
    for (unsigned k = 0; k < 7; k++) {
        lab.nodes[0].pg.work++;
        lab_run(&lab, 1000);
    }
    assert_true(lab_primary(&lab) > 0);
    end();
}

static void
a_stop_ends_within_its_grace_period_whatever_the_progress(void **state)
{
    (void)state;
    for (unsigned hands_over = 0; hands_over < 2; hands_over++) {
        begin(FAILOVER_AUTO);
        lab.nodes[0].core.config.on_stop = hands_over ? ON_STOP_HANDOVER : ON_STOP_STOP;
        lab_stop(&lab, 0);
        delay_next(PG_OP_CHECKPOINT, 200000);
        write_buffers(74);
        delay_next(PG_OP_STOP_FAST, 200000);
        write_buffers(40);
        assert_false(lab.nodes[0].is_on);
        end();
    }
}

#define LAG_BYTES (80U << 20)

static void
begin_after_bulk_load(void)
{
    struct sim_pg *primary;

    lab_init(&lab, 3, 0, FAILOVER_AUTO);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.declaration.sync = SYNC_QUORUM;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    primary = &lab.nodes[0].pg;
    primary->lsn += LAG_BYTES;
    lab.sim->branches[primary->branch].end = primary->lsn;
    lab_run(&lab, 10000);
}

static void
a_stop_waits_for_the_standby_that_the_successor_will_need(void **state)
{
    (void)state;
    begin_after_bulk_load();
    lab.nodes[2].pg.unreplayed = LAG_BYTES;
    lab_run(&lab, 3000);
    stop_in_turn(0);
    lab_run(&lab, 30000);
    lab.nodes[2].pg.unreplayed = LAG_BYTES / 4;
    lab_run(&lab, 10000);
    assert_int_equal(lab_primary(&lab), 0);
    lab.nodes[2].pg.unreplayed = 0;
    lab_run(&lab, 5000);
    assert_true(lab_primary(&lab) > 0);
    end();
}

static void
a_restart_waits_a_while_for_one_standby_to_catch_up(void **state)
{
    (void)state;
    for (unsigned catches_up = 0; catches_up < 2; catches_up++) {
        begin_after_bulk_load();
        const uint64_t replies = lab.nodes[0].n_replies;

        lab.nodes[1].pg.unreplayed = lab.nodes[2].pg.unreplayed = LAG_BYTES;
        lab_run(&lab, 3000);
        lab_request(&lab, 0, REQUEST_RESTART);
        lab_run(&lab, 30000);
        assert_int_equal(lab.nodes[0].n_replies, replies);
        lab.nodes[1].pg.unreplayed = catches_up ? 0 : LAG_BYTES;
        lab_run(&lab, catches_up ? 5000 : 29000);
        assert_int_equal(lab.nodes[0].n_replies, replies + 1);
        assert_int_equal(lab.nodes[0].last_reply_rc, HA_OK);
        end();
    }
}

static void
planned_work_waits_for_a_checkpoint_only_while_it_writes(void **state)
{
    (void)state;
    for (unsigned k = 0; k < 4; k++) {
        const bool is_restart = k % 2 == 0;
        const bool hangs = k >= 2;

        begin(FAILOVER_DECLARED);
        const struct core *core = &lab.nodes[0].core;
        const struct machine *machine =
            is_restart ? &core->restart.machine : &core->handover.machine;

        if (is_restart) {
            lab_request(&lab, 0, REQUEST_RESTART);
        } else {
            lab_request_declare(&lab, 0, 1);
        }
        delay_next(PG_OP_CHECKPOINT, hangs ? 900000 : 151000);
        write_buffers(150);
        assert_int_not_equal(machine->state, 0);
        assert_true(core->status.is_working);
        lab_run(&lab, hangs ? 121000 : 8000);
        assert_int_equal(machine->state, 0);
        assert_false(core->status.is_working);
        if (is_restart) {
            assert_int_equal(lab.nodes[0].last_reply_rc, hangs ? HA_ETIMEOUT : HA_OK);
        } else {
            assert_int_equal(lab_primary(&lab), hangs ? 0 : 1);
        }
        end();
    }
}

static void
a_switchover_waits_for_the_standby_that_the_successor_will_need(void **state)
{
    (void)state;
    begin_after_bulk_load();
    lab.nodes[2].pg.unreplayed = LAG_BYTES;
    lab_run(&lab, 3000);
    assert_string_equal(core_delaying_handover(&lab.nodes[1].core)->address, lab_address(&lab, 2));
    lab_request_declare(&lab, 0, 1);
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
    lab.nodes[2].pg.unreplayed = 0;
    lab_run(&lab, 5000);
    assert_int_equal(lab_primary(&lab), 1);
    end();
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_holder_that_cannot_read_the_log_hands_over),
        cmocka_unit_test(a_rolling_restart_costs_less_than_a_second_each),
        cmocka_unit_test(every_record_is_handed_over),
        cmocka_unit_test(a_stop_and_the_return_wait_for_copies_of_slots_but_a_person_does_not),
        cmocka_unit_test(a_copy_of_a_slot_that_never_comes_does_not_prevent_the_handover),
        cmocka_unit_test(a_logical_slot_holds_the_role_for_the_declared_primary_for_a_while),
        cmocka_unit_test(on_stop_stop_keeps_the_reign),
        cmocka_unit_test(all_told_to_end_at_once_end_and_come_back),
        cmocka_unit_test(without_a_successor_it_stops_at_once_and_serves_again),
        cmocka_unit_test(a_restart_in_place_moves_nobody),
        cmocka_unit_test(a_restart_tells_at_once_that_the_server_does_not_start),
        cmocka_unit_test(a_restart_is_refused_while_a_switchover_runs),
        cmocka_unit_test(a_successor_that_is_on_its_way_is_waited_for),
        cmocka_unit_test(a_successor_that_dies_meanwhile_holds_nobody_up),
        cmocka_unit_test(a_stop_waits_for_checkpoints_that_make_progress),
        cmocka_unit_test(busy_sessions_do_not_excuse_a_checkpoint_that_hangs),
        cmocka_unit_test(a_stop_ends_within_its_grace_period_whatever_the_progress),
        cmocka_unit_test(a_stop_waits_for_the_standby_that_the_successor_will_need),
        cmocka_unit_test(planned_work_waits_for_a_checkpoint_only_while_it_writes),
        cmocka_unit_test(a_switchover_waits_for_the_standby_that_the_successor_will_need),
        cmocka_unit_test(a_restart_waits_a_while_for_one_standby_to_catch_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
