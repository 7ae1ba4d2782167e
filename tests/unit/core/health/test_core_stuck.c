/*
 * Goal:   no order of ordinary events leaves the cluster in a state that nobody leaves: a pause, a
 *         switchover that is called off, a server that does not start, and what a person types.
 * Method: real cores on virtual time (tests/lib/corelab.h); two troubles meet in each test.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/primary/rules_holder.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/server.h"
#include "tests/lib/corelab.h"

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
run_until_op(unsigned i, uint8_t op)
{
    for (unsigned ms = 0; lab.nodes[i].pg.op != op; ms++) {
        assert_true(ms < 5000);
        lab_run(&lab, 1);
    }
}

static void
pause_cluster(void)
{
    lab_request(&lab, 2, REQUEST_PAUSE);
    lab_run(&lab, 100);
    assert_true(lab.nodes[2].core.state.is_paused);
}

/* A pause is what people use to restart things. */
static void
a_node_that_is_restarted_while_paused_keeps_its_reign(void **state)
{
    (void)state;
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        begin(failover);
        pause_cluster();
        lab_stop(&lab, 0);
        for (unsigned ms = 0; lab.nodes[0].is_on; ms++) {
            assert_true(ms < 5000);
            lab_run(&lab, 1);
        }
        lab_power_on(&lab, 0);
        assert_true(lab_run_until_healthy(&lab, 0, 10000));
        assert_int_equal(lab.nodes[0].core.state.reign, 1);
        assert_int_equal(lab.violations, 0);
    }
}

/* Nobody would be appointed after the old primary. */
static void
a_pause_calls_a_switchover_off(void **state)
{
    static const uint8_t OPS[] = {PG_OP_CHECKPOINT, PG_OP_STOP_FAST};

    (void)state;
    for (size_t k = 0; k < sizeof OPS; k++) {
        begin(FAILOVER_AUTO);
        lab_request_declare(&lab, 1, 1);
        run_until_op(0, OPS[k]);
        lab_delay_op(&lab, 0, 1000);
        pause_cluster();
        assert_true(lab_run_until_healthy(&lab, 0, 10000));
        lab_run(&lab, 5000);
        assert_int_equal(lab_primary(&lab), 0);
        assert_int_equal(lab.nodes[0].core.state.reign, 1);
        lab_request(&lab, 2, REQUEST_RESUME);
        assert_true(lab_run_until_healthy(&lab, 1, 20000)); /* it is declared still */
        assert_int_equal(lab.violations, 0);
    }
}

/* The successor dies in the switchover, and the old primary does not start again. */
static void
call_off_with_a_broken_server(uint8_t failover)
{
    begin(failover);
    lab_request_declare(&lab, 1, 1);
    run_until_op(0, PG_OP_STOP_FAST);
    lab.nodes[0].is_start_broken = true;
    lab_power_off(&lab, 1);
}

static void
who_cannot_serve_again_after_a_switchover_is_replaced(void **state)
{
    (void)state;
    call_off_with_a_broken_server(FAILOVER_AUTO);
    for (unsigned ms = 0; lab_primary(&lab) != 2; ms++) {
        assert_true(ms < 25000);
        lab_run(&lab, 1);
    }
    assert_int_equal(lab.violations, 0);
}

static void
who_cannot_serve_again_after_a_switchover_says_so_and_can_be_stopped(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    lab_power_off(&lab, 2);
    lab_run(&lab, 1000);
    lab_request_declare(&lab, 1, 1);
    run_until_op(0, PG_OP_STOP_FAST);
    lab.nodes[0].is_start_broken = true;
    lab_power_off(&lab, 1);
    lab_power_on(&lab, 2);
    lab.nodes[2].is_start_broken = true;
    lab_run(&lab, 25000);
    assert_int_equal(lab.nodes[0].core.rule, 329);
    lab_stop(&lab, 0);
    lab_run(&lab, 2000);
    assert_false(lab.nodes[0].is_on);
    assert_int_equal(lab.violations, 0);
}

/* The first data cannot be made where they are declared to be; the cause is said, and another
 * declaration helps. */
static void
who_cannot_found_the_data_says_why_and_gives_way(void **state)
{
    (void)state;
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        lab_init(&lab, 3, 0, failover);
        lab.nodes[0].is_start_broken = true;
        for (unsigned i = 0; i < 3; i++) {
            lab_power_on(&lab, i);
        }
        lab_run(&lab, 20000);
        assert_int_equal(lab.nodes[0].core.rule, 390);
        assert_non_null(strstr(lab.nodes[0].core.why, "it is broken"));
        lab_request_declare(&lab, 1, 1);
        lab_run(&lab, 10000);
        assert_int_equal(lab_primary(&lab), 1);
        assert_int_equal(lab.violations, 0);
    }
}

/* A restore is an initdb too, and fetches a whole backup each time. */
static void
an_initdb_that_fails_is_tried_less_and_less_often(void **state)
{
    (void)state;
    lab_init(&lab, 1, 0, FAILOVER_DECLARED);
    lab.nodes[0].is_start_broken = true;
    lab_power_on(&lab, 0);
    lab_run(&lab, 300000);
    assert_in_range(lab.nodes[0].core.server.start_failures, 10, 25);
    lab.nodes[0].is_start_broken = false;
    lab_run(&lab, 45000);
    assert_int_equal(lab_primary(&lab), 0);
}

/* Runs until that operation has begun, and lets it hang. */
static void
hang_op(unsigned i, uint8_t op)
{
    run_until_op(i, op);
    postgres_hang(&lab.nodes[i]);
}

static int64_t
time_of(uint8_t op)
{
    return SERVER_MACHINE.rows[op].at_most_ms;
}

/* Clients are served all the while, and the next switchover works. */
static void
a_switchover_whose_checkpoint_hangs_is_called_off(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab_request_declare(&lab, 1, 1);
    hang_op(0, PG_OP_CHECKPOINT);
    for (int64_t ms = 0; ms < time_of(PG_OP_CHECKPOINT); ms += 1000) {
        lab_run(&lab, 1000);
        assert_true(lab_primary(&lab) >= 0);
    }
    assert_true(lab_run_until_healthy(&lab, 1, 60000));
    assert_int_equal(lab.violations, 0);
}

/* The stop of a switchover lasts for `ms`, and makes progress. */
static void
stop_slowly(int64_t ms)
{
    begin(FAILOVER_DECLARED);
    lab_request_declare(&lab, 1, 1);
    hang_op(0, PG_OP_STOP_FAST);
    for (; ms > 0 && lab.nodes[0].pg.op == PG_OP_STOP_FAST; ms -= 1000) {
        lab.nodes[0].pg.work++;
        lab_run(&lab, 1000);
    }
}

static void
a_stop_that_goes_on_has_more_time_but_not_all(void **state)
{
    (void)state;
    stop_slowly(45000);
    assert_int_equal(lab.nodes[0].core.handover.machine.state, HANDOVER_STOP);
    assert_true(core_has_lease(&lab.nodes[0].core));
    stop_slowly(55000);
    assert_int_not_equal(lab.nodes[0].pg.op, PG_OP_STOP_FAST);
    assert_int_equal(lab.violations, 0);
}

/* Nobody waits for its crash recovery. */
static void
a_stop_that_was_killed_hands_over_if_nothing_is_missing(void **state)
{
    (void)state;
    stop_slowly(0);
    lab.nodes[0].core.config.mile_bytes = 1 << 20;
    for (unsigned ms = 0; lab_primary(&lab) != 1; ms++) {
        assert_true(ms < 12000);
        assert_int_not_equal(lab.nodes[0].pg.op, PG_OP_START_PRIMARY);
        lab_run(&lab, 1);
    }
    assert_true(lab_run_until_healthy(&lab, 1, 20000));
    assert_int_equal(lab.violations, 0);
}

/* The source is there and sends nothing. */
static void
a_copy_that_stands_still_is_ended_and_made_again(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab_power_off(&lab, 2);
    lab_lose_disk(&lab, 2, false, true);
    lab_power_on(&lab, 2);
    hang_op(2, PG_OP_CLONE);
    lab_run(&lab, time_of(PG_OP_CLONE) - 2000);
    assert_int_equal(lab.nodes[2].pg.op, PG_OP_CLONE);
    assert_true(lab_run_until_healthy(&lab, 0, 30000));
    assert_int_equal(lab.violations, 0);
}

/* Bytes that come count, not the time that all of them need. */
static void
a_copy_that_goes_on_is_left_alone(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab_power_off(&lab, 2);
    lab_lose_disk(&lab, 2, false, true);
    lab_power_on(&lab, 2);
    hang_op(2, PG_OP_CLONE);
    for (int64_t ms = 0; ms < 5 * time_of(PG_OP_CLONE); ms += 60000) {
        lab.nodes[2].pg.work++;
        lab_run(&lab, 60000);
        assert_int_equal(lab.nodes[2].pg.op, PG_OP_CLONE);
    }
}

static void
a_standby_that_does_not_finish_its_start_is_started_again(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab_crash_postgres(&lab, 2);
    hang_op(2, PG_OP_START_STANDBY);
    lab_run(&lab, time_of(PG_OP_START_STANDBY) - 1000);
    assert_int_equal(lab.nodes[2].pg.op, PG_OP_START_STANDBY);
    assert_true(lab_run_until_healthy(&lab, 0, 10000));
    assert_int_equal(lab.violations, 0);
}

/* The agent, and with it the server, was started again within its lease. */
static void
hang_the_start_of_the_primary(uint8_t failover)
{
    begin(failover);
    lab_power_off(&lab, 0);
    lab_power_on(&lab, 0);
    hang_op(0, PG_OP_START_PRIMARY);
}

/* Progress or not: somebody fit stands by. */
static void
a_primary_that_recovers_for_long_is_replaced(void **state)
{
    (void)state;
    hang_the_start_of_the_primary(FAILOVER_AUTO);
    for (int64_t ms = 0; ms < time_of(PG_OP_START_PRIMARY); ms += 1000) {
        lab.nodes[0].pg.work++;
        lab_run(&lab, 1000);
    }
    lab_run(&lab, 3000);
    assert_true(lab_primary(&lab) > 0);
    assert_int_equal(lab.violations, 0);
}

static void
a_primary_that_recovers_is_not_replaced_by_standbys_that_do_so_too(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab.nodes[0].pg.lsn += 100 << 20;
    lab.sim->branches[lab.nodes[0].pg.branch].end = lab.nodes[0].pg.lsn;
    lab_run(&lab, 5000);
    lab_power_off(&lab, 0);
    lab_power_on(&lab, 0);
    hang_op(0, PG_OP_START_PRIMARY);
    for (uint64_t left_mb = 100; left_mb > 10; left_mb--) {
        lab.nodes[0].pg.work++;
        lab.nodes[1].pg.unreplayed = lab.nodes[2].pg.unreplayed = left_mb << 20;
        lab_run(&lab, 1000);
        assert_int_equal(lab.nodes[0].pg.op, PG_OP_START_PRIMARY);
    }
    lab.nodes[1].pg.unreplayed = lab.nodes[2].pg.unreplayed = 0;
    lab_run(&lab, 5000);
    assert_true(lab_primary(&lab) > 0);
}

static void
a_recovery_that_is_too_long_is_not_reported_as_stalled(void **state)
{
    static struct core core;
    static struct effect_list fx;

    (void)state;
    hang_the_start_of_the_primary(FAILOVER_AUTO);
    lab_run(&lab, 3000);
    core = lab.nodes[0].core;
    core.config.start_ms = 2000;
    holder_watch_operation(&core, &fx);
    assert_int_equal(fx.at[fx.n - 1].type, EFFECT_PG_KILL);
    assert_non_null(strstr(fx.at[fx.n - 1].pg_kill.why, "HA_START_TIMEOUT_MS"));
    for (size_t i = 0; i < fx.n; i++) {
        assert_false(fx.at[i].type == EFFECT_LOG &&
                     strstr(fx.at[i].log.text, "no progress") != NULL);
    }
}

/* HA_START_TIMEOUT_MS, shorter and longer than the default: for a start that stands still, and for
 * one that goes on while somebody fit stands by. */
static void
the_time_for_a_start_is_the_one_that_is_set(void **state)
{
    (void)state;
    for (uint32_t most = 10000; most < 200000; most *= 12) {
        begin(FAILOVER_AUTO);
        lab.nodes[2].core.config.start_ms = most;
        lab_crash_postgres(&lab, 2);
        hang_op(2, PG_OP_START_STANDBY);
        lab_run(&lab, most - 1000);
        assert_int_equal(lab.nodes[2].pg.op, PG_OP_START_STANDBY);
        assert_true(lab_run_until_healthy(&lab, 0, 10000));

        hang_the_start_of_the_primary(FAILOVER_AUTO);
        lab.nodes[0].core.config.start_ms = most;
        for (uint32_t ms = 0; ms < most; ms += 1000) {
            assert_int_equal(lab.nodes[0].pg.op, PG_OP_START_PRIMARY);
            lab.nodes[0].pg.work++;
            lab_run(&lab, 1000);
        }
        lab_run(&lab, 3000);
        assert_true(lab_primary(&lab) > 0);
    }
}

static void
a_primary_that_recovers_alone_has_all_the_time_while_it_goes_on(void **state)
{
    (void)state;
    hang_the_start_of_the_primary(FAILOVER_DECLARED);
    for (int64_t ms = 0; ms < 10 * time_of(PG_OP_START_PRIMARY); ms += 1000) {
        lab.nodes[0].pg.work++;
        lab_run(&lab, 1000);
        assert_int_equal(lab.nodes[0].pg.op, PG_OP_START_PRIMARY);
    }
    assert_true(lab_run_until_healthy(&lab, 0, time_of(PG_OP_START_PRIMARY) + 5000));
    assert_int_equal(lab.nodes[0].core.state.reign, 1);
    assert_int_equal(lab.violations, 0);
}

/* What docs/reference/rules.md says to type. */
static void
a_declaration_ends_a_recovery_that_lasts(void **state)
{
    (void)state;
    hang_the_start_of_the_primary(FAILOVER_DECLARED);
    for (int64_t ms = 0; ms < 3 * time_of(PG_OP_START_PRIMARY); ms += 1000) {
        lab.nodes[0].pg.work++;
        lab_run(&lab, 1000);
    }
    lab_request_declare(&lab, 1, 1);
    lab_run(&lab, 5000);
    assert_int_equal(lab_primary(&lab), 1);
    assert_int_equal(lab.violations, 0);
}

static void
start_waiting_for_wal(void)
{
    begin(FAILOVER_AUTO);
    lab_crash_postgres(&lab, 2);
    run_until_op(2, PG_OP_START_STANDBY);
    lab_delay_op(&lab, 2, 3600000);
    lab.nodes[2].pg.waits_for_wal = true;
}

static void
a_standby_whose_start_needs_wal_that_is_gone_is_copied(void **state)
{
    (void)state;
    start_waiting_for_wal();
    lab.nodes[2].pg.misses_wal = true;
    run_until_op(2, PG_OP_CLONE);
}

static void
a_standby_that_waits_for_wal_at_its_start_follows_the_next_primary(void **state)
{
    (void)state;
    start_waiting_for_wal();
    lab_run(&lab, 1000);
    assert_int_equal(lab.nodes[2].core.rule, RULE_STANDBY_WAITS);
    lab_power_off(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 1, 10000));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_is_restarted_while_paused_keeps_its_reign),
        cmocka_unit_test(a_pause_calls_a_switchover_off),
        cmocka_unit_test(who_cannot_serve_again_after_a_switchover_is_replaced),
        cmocka_unit_test(who_cannot_serve_again_after_a_switchover_says_so_and_can_be_stopped),
        cmocka_unit_test(who_cannot_found_the_data_says_why_and_gives_way),
        cmocka_unit_test(an_initdb_that_fails_is_tried_less_and_less_often),
        cmocka_unit_test(a_switchover_whose_checkpoint_hangs_is_called_off),
        cmocka_unit_test(a_stop_that_goes_on_has_more_time_but_not_all),
        cmocka_unit_test(a_stop_that_was_killed_hands_over_if_nothing_is_missing),
        cmocka_unit_test(a_copy_that_stands_still_is_ended_and_made_again),
        cmocka_unit_test(a_copy_that_goes_on_is_left_alone),
        cmocka_unit_test(a_standby_that_does_not_finish_its_start_is_started_again),
        cmocka_unit_test(a_primary_that_recovers_for_long_is_replaced),
        cmocka_unit_test(a_primary_that_recovers_is_not_replaced_by_standbys_that_do_so_too),
        cmocka_unit_test(a_recovery_that_is_too_long_is_not_reported_as_stalled),
        cmocka_unit_test(the_time_for_a_start_is_the_one_that_is_set),
        cmocka_unit_test(a_primary_that_recovers_alone_has_all_the_time_while_it_goes_on),
        cmocka_unit_test(a_declaration_ends_a_recovery_that_lasts),
        cmocka_unit_test(a_standby_that_waits_for_wal_at_its_start_follows_the_next_primary),
        cmocka_unit_test(a_standby_whose_start_needs_wal_that_is_gone_is_copied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
