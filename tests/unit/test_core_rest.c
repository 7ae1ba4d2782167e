/*
 * Goal:   a cluster at rest says its status half as often, and loses no time by it when the primary
 *         falls silent.
 * Method: real cores on virtual time (tests/lib/corelab.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/status.h"
#include "tests/lib/corelab.h"

static struct lab lab;

static int
begin(void **state)
{
    (void)state;
    lab_init(&lab, 3, 0, FAILOVER_DECLARED);
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    return lab_primary(&lab);
}

static unsigned
count_statuses(unsigned node, unsigned ms)
{
    unsigned n = 0;

    for (unsigned i = 0; i < ms; i++) {
        const struct mono before = lab.nodes[node].core.status_at;

        lab_run(&lab, 1);
        n += lab.nodes[node].core.status_at.ms != before.ms;
    }
    return n;
}

static void
at_rest_the_status_is_sent_half_as_often(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(count_statuses(i, 10 * STATUS_AT_REST_MS), 10);
    }
}

static void
a_silent_member_ends_the_rest(void **state)
{
    (void)state;
    lab_cut(&lab, 2, true);
    lab_run(&lab, 1000);
    assert_in_range(count_statuses(1, 10 * STATUS_EVERY_MS), 10, 12);
}

static void
much_wal_ends_the_rest(void **state)
{
    const struct core *primary = &lab.nodes[0].core;

    (void)state;
    assert_int_equal(mono_sub(status_due_at(primary), primary->status_at), STATUS_AT_REST_MS);
    lab.nodes[0].core.status.pg.lsn -= 1 << 20;
    assert_int_equal(mono_sub(status_due_at(primary), primary->status_at), STATUS_EVERY_MS);
}

static void
an_expired_promise_is_reported_at_once(void **state)
{
    const struct core *standby = &lab.nodes[1].core;

    (void)state;
    lab_cut(&lab, 0, true);
    lab_run(&lab, 1000);
    lab_run(&lab, mono_sub(standby->promise.until, standby->now) + STATUS_EVERY_MS / 2);
    assert_int_equal(standby->status.lapsed_reign, standby->state.reign);
    assert_int_equal(standby->status_at.ms, standby->promise.until.ms);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(at_rest_the_status_is_sent_half_as_often, begin),
        cmocka_unit_test_setup(a_silent_member_ends_the_rest, begin),
        cmocka_unit_test_setup(much_wal_ends_the_rest, begin),
        cmocka_unit_test_setup(an_expired_promise_is_reported_at_once, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
