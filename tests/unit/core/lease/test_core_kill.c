/*
 * Goal:   a PostgreSQL that does not end, whoever wanted its end, costs the lease, so that another
 *         takes over; it is said, and the reign is never given back while it may live.
 * Method: real cores on virtual time (tests/lib/corelab.h) around a server that no kill ends.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

#define LEASE_MS 2000
#define STOP_MS 20000 /* a clean stop that does not end is killed then */
/* A lease until nobody asks, one that runs out, its promise, and an appointment. */
#define OVER_MS (3 * LEASE_MS + 1500)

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
    lab.nodes[0].is_kill_stuck = true;
}

/* The postmaster is gone, and one process of its server stays. */
static void
crash(void)
{
    lab.nodes[0].pg.run = PG_RUN_STOPPING;
}

/* Somebody else serves after so long, and the old one is whole again once its server is gone. */
static void
another_takes_over_in(int64_t ms)
{
    lab_run(&lab, ms);
    assert_true(lab_primary(&lab) > 0);
    assert_int_equal(lab.nodes[0].core.rule, 346);
    assert_int_equal(lab.nodes[0].core.durable.released_reign, 0);
    lab.nodes[0].is_kill_stuck = false;
    assert_true(lab_run_until_healthy(&lab, -1, 30000));
    assert_true(lab_primary(&lab) > 0);
    assert_int_equal(lab.violations, 0);
}

static void
a_crash_that_leaves_a_process_moves_the_reign(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    crash();
    another_takes_over_in(OVER_MS);
}

static void
under_declared_it_is_said_and_the_same_one_serves_again(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    crash();
    lab_run(&lab, OVER_MS);
    assert_int_equal(lab_primary(&lab), -1);
    assert_int_equal(lab.nodes[0].core.rule, 346);
    assert_int_equal(core_peer_at(&lab.nodes[1].core, lab_address(&lab, 0))->status.rule, 346);
    lab.nodes[0].is_kill_stuck = false;
    assert_true(lab_run_until_healthy(&lab, 0, 30000));
    assert_int_equal(lab.nodes[0].core.state.reign, 1);
    assert_int_equal(lab.violations, 0);
}

/* What docs/troubleshooting.md says to do. */
static void
under_declared_another_declaration_helps(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    crash();
    lab_run(&lab, OVER_MS);
    lab_request_declare(&lab, 1, 1);
    another_takes_over_in(3000);
    assert_int_equal(lab_primary(&lab), 1);
}

/* A clean stop keeps the lease, or the last WAL would not leave; but not without an end. */
static void
a_stop_by_plan_that_does_not_end_moves_the_reign(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab_request(&lab, 0, REQUEST_RESTART);
    for (unsigned k = 0; lab.nodes[0].pg.op != PG_OP_STOP_FAST; k++) {
        assert_true(k < 5000);
        lab_run(&lab, 1);
    }
    lab_delay_op(&lab, 0, 3600000);
    lab_run(&lab, STOP_MS - 1000);
    assert_true(core_has_lease(&lab.nodes[0].core));
    assert_int_equal(lab.nodes[0].core.state.reign, 1);
    another_takes_over_in(1000 + OVER_MS);
}

static void
a_switchover_that_does_not_end_moves_the_reign(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    lab_request_declare(&lab, 1, 1);
    for (unsigned k = 0; lab.nodes[0].pg.op != PG_OP_STOP_FAST; k++) {
        assert_true(k < 5000);
        lab_run(&lab, 1);
    }
    lab_delay_op(&lab, 0, 3600000);
    another_takes_over_in(STOP_MS / 2 + OVER_MS);
}

static void
an_agent_that_is_told_to_stop_ends_all_the_same(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    crash();
    lab_run(&lab, LEASE_MS + 500);
    lab_stop(&lab, 0);
    lab_run(&lab, 100);
    assert_false(lab.nodes[0].is_on);
    assert_int_equal(lab.nodes[0].exit_status, 1);
    assert_int_equal(lab.nodes[0].core.durable.released_reign, 0);
}

/* What ends in its time costs nothing: the lease is renewed meanwhile. */
static void
a_kill_that_works_costs_no_lease(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    crash();
    for (int64_t ms = 0; ms < LEASE_MS - 100; ms += 100) {
        lab_run(&lab, 100);
        assert_true(core_has_lease(&lab.nodes[0].core));
    }
    lab.nodes[0].is_kill_stuck = false;
    lab_crash_postgres(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, 5000));
    assert_int_equal(lab.violations, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_that_leaves_a_process_moves_the_reign),
        cmocka_unit_test(under_declared_it_is_said_and_the_same_one_serves_again),
        cmocka_unit_test(under_declared_another_declaration_helps),
        cmocka_unit_test(a_stop_by_plan_that_does_not_end_moves_the_reign),
        cmocka_unit_test(a_switchover_that_does_not_end_moves_the_reign),
        cmocka_unit_test(an_agent_that_is_told_to_stop_ends_all_the_same),
        cmocka_unit_test(a_kill_that_works_costs_no_lease),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
