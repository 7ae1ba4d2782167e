/*
 * Goal:   a cluster at rest says its status once a beat, all members together, and loses no time by
 *         it when something happens.
 * Method: real cores on virtual time (tests/lib/corelab.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/status.h"
#include "base/beat.h"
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
at_rest_the_status_is_sent_once_a_beat(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        assert_in_range(count_statuses(i, 20 * BEAT_EVERY_MS), 19, 21);
    }
}

static void
statuses_go_with_requests_and_grants(void **state)
{
    (void)state;
    lab_freeze(&lab, 0, 130); /* whatever was in step by chance is so no more */
    lab_run(&lab, 5000);
    for (unsigned ms = 0; ms < 2000; ms++) {
        struct mono until[3];

        for (unsigned i = 0; i < 3; i++) {
            until[i] = lab.nodes[i].core.promise.until;
        }
        lab_run(&lab, 1);
        for (unsigned i = 0; i < 3; i++) {
            const struct core *core = &lab.nodes[i].core;

            if (core->promise.until.ms != until[i].ms) {
                assert_in_range(mono_sub(core->now, core->status_at), 0, 1);
            }
        }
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
    assert_true(status_is_at_rest(primary));
    lab.nodes[0].core.status.pg.lsn -= 1 << 20;
    lab_run(&lab, BEAT_EVERY_MS);
    assert_in_range(count_statuses(0, 5 * STATUS_EVERY_MS), 5, 6);
    lab_run(&lab, 1000);
    assert_true(status_is_at_rest(primary));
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
        cmocka_unit_test_setup(at_rest_the_status_is_sent_once_a_beat, begin),
        cmocka_unit_test_setup(statuses_go_with_requests_and_grants, begin),
        cmocka_unit_test_setup(a_silent_member_ends_the_rest, begin),
        cmocka_unit_test_setup(much_wal_ends_the_rest, begin),
        cmocka_unit_test_setup(an_expired_promise_is_reported_at_once, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
