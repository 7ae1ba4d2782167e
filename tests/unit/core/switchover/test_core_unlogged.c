/*
 * Goal:   a switchover waits for the conversion of unlogged tables, but only for a while, and only
 *         where the successor can convert them back. What it would lose is known in advance.
 * Method: real cores on virtual time (tests/lib/corelab.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/switchover/rules_unlogged.h"
#include "base/level.h"
#include "tests/lib/corelab.h"

#define HANGS_MS 900000
#define SLACK_MS 1000

static struct lab lab;

static void
begin(int64_t convert_ms)
{
    lab_init(&lab, 3, 0, FAILOVER_AUTO);
    lab.sim->convert_us = convert_ms * SIM_MS;
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_run(&lab, 10000);
}

/* The first primary serves for `ms`, and another one soon after. */
static void
check_serves_for(int64_t ms)
{
    lab_run(&lab, ms);
    assert_int_equal(lab_primary(&lab), 0);
    lab_run(&lab, SLACK_MS);
    assert_in_range(lab_primary(&lab), 1, 2);
    assert_int_equal(lab.violations, 0);
}

static void
a_switchover_waits_for_the_conversion_but_not_for_ever(void **unused)
{
    static const struct {
        int64_t convert_ms;
        bool is_signal;
        int64_t waits_ms;
    } CASES[] = {
        {0, false, 0},
        {5000, false, 5000},
        {HANGS_MS, false, 10000},
        {1000, true, 1000},
        {HANGS_MS, true, 2000},
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        begin(CASES[i].convert_ms);
        if (CASES[i].is_signal) {
            lab_stop(&lab, 0);
        } else {
            lab_request_declare(&lab, 1, 1);
        }
        check_serves_for(CASES[i].waits_ms * 99 / 100);
    }
}

static void
a_table_that_is_not_known_yet_is_waited_for_too(void **unused)
{
    (void)unused;
    begin(0);
    lab_request_declare(&lab, 1, 1);
    for (unsigned ms = 0; lab.nodes[0].pg.unlogged.id == 0; ms++) {
        assert_in_range(ms, 0, SLACK_MS);
        lab_run(&lab, 1);
    }
    lab.nodes[0].pg.unlogged.done_at += HANGS_MS * SIM_MS;
    lab.nodes[0].core.pg.unlogged.answered = 0;
    check_serves_for(9900);
}

static void
a_canceled_switchover_withdraws_the_wish(void **unused)
{
    (void)unused;
    begin(5000);
    lab_request_declare(&lab, 1, 1);
    lab_run(&lab, 2000);
    assert_int_not_equal(lab.nodes[0].pg.unlogged.id, 0);
    lab_request_declare(&lab, 0, 0);
    lab_run(&lab, SLACK_MS);
    assert_int_equal(lab.nodes[0].pg.unlogged.id, 0);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
an_earlier_release_or_a_full_disk_prevents_the_conversion(void **unused)
{
    static struct effect_list fx;

    (void)unused;
    begin(100);
    struct core *core = &lab.nodes[0].core;
    struct peer_view *to = &core->peers[0];

    assert_false(unlogged_would_be_lost(core, &core->status, &to->status));
    to->status.disk_free = core->config.disk_reserve + core->pg.unlogged.bytes;
    assert_true(unlogged_would_be_lost(core, &core->status, &to->status));
    assert_true(unlogged_begin(core, &fx, to));
    assert_true(fx.at[0].pg_unlogged.most_bytes < core->pg.unlogged.bytes);
    to->status.disk_free = 0;
    to->status.level_highest = LEVEL_DEFAULTS - 1;
    assert_true(unlogged_would_be_lost(core, &core->status, &to->status));
    assert_false(unlogged_begin(core, &fx, to));
    assert_int_equal(fx.n, 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_switchover_waits_for_the_conversion_but_not_for_ever),
        cmocka_unit_test(a_table_that_is_not_known_yet_is_waited_for_too),
        cmocka_unit_test(a_canceled_switchover_withdraws_the_wish),
        cmocka_unit_test(an_earlier_release_or_a_full_disk_prevents_the_conversion),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
