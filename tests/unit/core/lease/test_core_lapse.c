/*
 * Goal:   a fenced primary outlives a lapse of its lease, and serves again without a restart. It is
 *         ended by another reign, and by HA_LAPSE_MS.
 * Method: real cores on virtual time (tests/lib/corelab.h); the primary is cut off.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

static struct lab lab;

#define LAPSE_MS 20000

static void
begin(uint8_t failover)
{
    lab_init(&lab, 3, 0, failover);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.lapse_ms = LAPSE_MS;
        lab.nodes[i].config.declaration.sync = SYNC_ON;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
cut_for(int64_t ms)
{
    lab_cut(&lab, 0, true);
    lab_run(&lab, ms);
    lab_cut(&lab, 0, false);
}

static void
the_same_server_serves_again_and_stays_synchronous(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    cut_for(15000);
    assert_int_equal(lab.nodes[0].core.rule, RULE_LEASE_LAPSED);
    for (unsigned ms = 0; ms < 5000; ms++) {
        lab_run(&lab, 1);
        assert_int_equal(lab.nodes[0].pg.run, PG_RUN_UP);
        assert_int_equal(lab.nodes[0].core.state.sync_count, 1);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 100));
    assert_int_equal(lab.violations, 0);
}

static void
crash_recovery_is_not_begun_again(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    lab_crash_postgres(&lab, 0);
    lab_run(&lab, 100);
    lab_delay_op(&lab, 0, 12000);
    cut_for(10000);
    assert_int_equal(lab.nodes[0].pg.op, PG_OP_START_PRIMARY);
    assert_true(lab_run_until_healthy(&lab, 0, 5000));
}

static void
it_is_ended_when_the_lapse_lasts(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED);
    cut_for(LAPSE_MS + 2500);
    assert_int_equal(lab.nodes[0].pg.run, PG_RUN_STOPPED);
    assert_true(lab_run_until_healthy(&lab, 0, 10000));
}

static void
it_is_ended_when_it_learns_of_another_reign(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO);
    cut_for(6000);
    assert_true(lab_primary(&lab) > 0);
    assert_true(lab_run_until_healthy(&lab, lab_primary(&lab), 8000));
    assert_int_equal(lab.violations, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_server_serves_again_and_stays_synchronous),
        cmocka_unit_test(crash_recovery_is_not_begun_again),
        cmocka_unit_test(it_is_ended_when_the_lapse_lasts),
        cmocka_unit_test(it_is_ended_when_it_learns_of_another_reign),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
