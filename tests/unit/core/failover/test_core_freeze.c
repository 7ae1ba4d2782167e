/*
 * Goal:   standbys freeze while the last promises run out, and only where that costs nothing;
 *         nobody is appointed sooner for it.
 * Method: real cores on virtual time (tests/lib/corelab.h), looked at every millisecond.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

static struct lab lab;

static void
begin(uint8_t sync)
{
    lab_init(&lab, 3, 0, FAILOVER_AUTO);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.lapse_ms = 20000;
        lab.nodes[i].config.declaration.sync = sync;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static unsigned
n_lapsed(void)
{
    return (unsigned)(lab.nodes[1].core.status.lapsed_reign != 0) +
           (unsigned)(lab.nodes[2].core.status.lapsed_reign != 0);
}

static unsigned
n_disconnected(void)
{
    return (unsigned)(lab.nodes[1].pg.upstream[0] == 0) +
           (unsigned)(lab.nodes[2].pg.upstream[0] == 0);
}

/* Until both promises are over. Returns how many standbys had disconnected a moment before. */
static unsigned
run_until_lapsed(void)
{
    const uint64_t reign = lab.nodes[1].core.state.reign;
    unsigned n = 0;

    for (unsigned ms = 0; n_lapsed() < 2; ms++) {
        assert_true(ms < 5000);
        assert_int_equal(lab.nodes[1].core.state.reign, reign);
        n = n_disconnected();
        if (n != 0) {
            assert_int_equal(lab_primary(&lab), -1);
        }
        lab_run(&lab, 1);
    }
    return n;
}

static void
they_freeze_after_the_lease_and_before_the_promises_end(void **state)
{
    (void)state;
    begin(SYNC_OFF);
    lab_cut(&lab, 0, true);
    assert_int_equal(run_until_lapsed(), 2);
    lab_run(&lab, 5000);
    assert_in_range(lab_primary(&lab), 1, 2);
    assert_int_equal(lab.violations, 0);
}

static void
not_where_commits_are_synchronous(void **state)
{
    (void)state;
    begin(SYNC_ON);
    lab_cut(&lab, 0, true);
    assert_int_equal(run_until_lapsed(), 0);
}

/* Its PostgreSQL writes until the deadline, and the last of that may be on its way. */
static void
not_while_wal_arrives(void **state)
{
    (void)state;
    begin(SYNC_OFF);
    lab_freeze(&lab, 0, 10000);
    assert_int_equal(run_until_lapsed(), 0);
}

static void
after_a_false_alarm_the_same_primary_has_its_standbys_again(void **state)
{
    uint64_t reign;

    (void)state;
    begin(SYNC_OFF);
    reign = lab.nodes[0].core.state.reign;
    lab_cut(&lab, 0, true);
    for (unsigned ms = 0; lab.nodes[lab_leader(&lab)].core.governor.freeze_reign == 0; ms++) {
        assert_true(ms < 5000);
        lab_run(&lab, 1);
    }
    lab_cut(&lab, 0, false);
    assert_true(lab_run_until_healthy(&lab, 0, 2000));
    lab_run(&lab, 5000);
    assert_int_equal(n_disconnected(), 0);
    assert_int_equal(lab.nodes[1].core.state.reign, reign);
    assert_int_equal(lab.violations, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_freeze_after_the_lease_and_before_the_promises_end),
        cmocka_unit_test(not_where_commits_are_synchronous),
        cmocka_unit_test(not_while_wal_arrives),
        cmocka_unit_test(after_a_false_alarm_the_same_primary_has_its_standbys_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
