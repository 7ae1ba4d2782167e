/*
 * Goal:   however a promotion ends without a primary, there is one within seconds: the next
 *         candidate where policy allows and there is one, else the same server, under its reign.
 * Method: real cores on virtual time (tests/lib/corelab.h); PostgreSQL, or the agent, dies in the
 *         middle of the promotion, or just after it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

#define SECONDS 8000

static struct lab lab;

static void
begin(unsigned n_witnesses, uint8_t failover)
{
    lab_init(&lab, 3, n_witnesses, failover);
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

/* The primary's node dies; returns who is being promoted in its place. */
static unsigned
run_until_promoting(void)
{
    lab_power_off(&lab, 0);
    if (lab.nodes[0].config.declaration.failover == FAILOVER_DECLARED) {
        lab_request_declare(&lab, 1, 1);
    }
    for (const int64_t limit = lab.now_ms + 20000; lab.now_ms < limit;) {
        lab_run(&lab, 1);
        for (unsigned i = 1; i < 3; i++) {
            if (lab.nodes[i].pg.op == PG_OP_PROMOTE) {
                return i;
            }
        }
    }
    fail_msg("nobody is promoted");
    return 0;
}

/* Writable under an open reign; the others that are on may still be on their way to it. */
static void
expect_primary(unsigned i, uint64_t reign)
{
    assert_true(lab_run_until_healthy(&lab, (int)i, SECONDS));
    assert_int_equal(lab.nodes[i].core.state.reign, reign);
    end();
}

static void
the_next_candidate_takes_over_from_one_that_died(void **state)
{
    unsigned dead;

    (void)state;
    begin(0, FAILOVER_AUTO);
    dead = run_until_promoting();
    lab_crash_postgres(&lab, dead);
    expect_primary(3 - dead, 3);
}

static void
the_declared_one_goes_on_with_its_reign(void **state)
{
    (void)state;
    begin(0, FAILOVER_DECLARED);
    assert_int_equal(run_until_promoting(), 1);
    lab_crash_postgres(&lab, 1);
    expect_primary(1, 2);
}

static void
the_only_candidate_goes_on_with_its_reign(void **state)
{
    (void)state;
    begin(1, FAILOVER_AUTO);
    assert_int_equal(run_until_promoting(), 1);
    for (unsigned times = 0; times < 4; times++) {
        lab_crash_postgres(&lab, 1);
        for (unsigned ms = 0; ms < SECONDS && lab.nodes[1].pg.op != PG_OP_PROMOTE; ms++) {
            lab_run(&lab, 1);
        }
    }
    expect_primary(1, 2);
}

/* PostgreSQL removes standby.signal before it begins the new timeline. */
static void
one_that_died_between_two_steps_of_its_promotion_goes_on(void **state)
{
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        unsigned i;

        (void)state;
        begin(0, failover);
        i = run_until_promoting();
        lab.nodes[i].pg.data = PG_DATA_PRIMARY;
        lab_crash_postgres(&lab, i);
        expect_primary(i, 2);
    }
}

/* Its data are on a timeline that is on no record yet: only it can go on with them. */
static void
one_that_died_just_after_its_promotion_goes_on(void **state)
{
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        unsigned i;

        (void)state;
        begin(0, failover);
        i = run_until_promoting();
        while (lab.nodes[i].pg.op == PG_OP_PROMOTE) {
            lab_run(&lab, 1);
        }
        assert_false(lab.nodes[i].core.state.is_opened);
        lab_crash_postgres(&lab, i);
        expect_primary(i, 2);
    }
}

static void
an_agent_that_is_started_again_in_the_middle_goes_on(void **state)
{
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        unsigned i;

        (void)state;
        begin(0, failover);
        i = run_until_promoting();
        lab_power_off(&lab, i);
        lab_run(&lab, 100);
        lab_power_on(&lab, i);
        assert_true(lab_run_until_healthy(&lab, -1, 2 * SECONDS));
        end();
    }
}

/* The fence kills the server, and the end of the promotion is heard of after that of the server. */
static void
a_promotion_that_outlives_its_lease_is_not_the_last(void **state)
{
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        unsigned i;

        (void)state;
        begin(0, failover);
        i = run_until_promoting();
        lab_delay_op(&lab, i, 60000);
        lab_cut(&lab, i, true);
        lab_run(&lab, 3000);
        assert_int_equal(lab.nodes[i].pg.run, PG_RUN_STOPPED);
        lab_cut(&lab, i, false);
        assert_true(lab_run_until_healthy(&lab, -1, SECONDS));
        end();
    }
}

/* What replays on is left alone; what stands still is not waited for without end. */
static void
a_promotion_that_stands_still_is_ended(void **state)
{
    unsigned i;

    (void)state;
    begin(0, FAILOVER_AUTO);
    i = run_until_promoting();
    lab_delay_op(&lab, i, 3600000);
    lab.nodes[i].pg.unreplayed = 61 * 8;
    for (unsigned n = 0; n < 60; n++) {
        lab_run(&lab, 1000);
        lab.nodes[i].pg.unreplayed -= 8;
        assert_int_equal(lab.nodes[i].pg.op, PG_OP_PROMOTE);
    }
    lab_run(&lab, 41000);
    expect_primary(3 - i, 3);
}

static void
hold(unsigned i)
{
    lab.nodes[i].pg.is_held = true;
    agent_push(&lab.nodes[i], SIM_FACTS, 0, 0); /* its agent sees it at once */
}

/* The primary was restarted with a greater max_connections. */
static void
standbys_whose_replay_is_held_restart_one_after_the_other(void **state)
{
    unsigned n_restarts = 0;
    int64_t limit;

    (void)state;
    begin(0, FAILOVER_AUTO);
    limit = lab.now_ms + 10000;
    hold(1);
    hold(2);
    for (bool was_up[3] = {false, true, true};
         lab.nodes[1].pg.is_held || lab.nodes[2].pg.is_held;) {
        lab_run(&lab, 1);
        for (unsigned i = 1; i < 3; i++) {
            const bool is_up = lab.nodes[i].pg.run == PG_RUN_UP;

            assert_true(is_up || lab.nodes[3 - i].pg.run == PG_RUN_UP);
            n_restarts += was_up[i] && !is_up ? 1 : 0;
            was_up[i] = is_up;
        }
        assert_true(lab.now_ms < limit);
    }
    assert_int_equal(n_restarts, 2);
    expect_primary(0, 1);
}

/* It is seen when they have let go already. Promoted as it is, the server would end (the lab counts
 * that). */
static void
one_whose_replay_is_held_restarts_before_its_promotion(void **state)
{
    for (uint8_t failover = 0; failover < FAILOVER_POLICY_COUNT; failover++) {
        (void)state;
        begin(0, failover);
        lab_power_off(&lab, 0);
        if (failover == FAILOVER_DECLARED) {
            lab_request_declare(&lab, 1, 1);
        }
        for (unsigned ms = 0; ms < SECONDS && lab.nodes[1].core.standby.frozen_reign == 0; ms++) {
            lab_run(&lab, 1);
        }
        assert_int_not_equal(lab.nodes[1].core.standby.frozen_reign, 0);
        hold(1);
        hold(2);
        assert_true(lab_run_until_healthy(&lab, -1, SECONDS));
        end();
    }
}

/* Nobody would be appointed in its place. */
static void
while_paused_a_crash_is_answered_by_a_restart(void **state)
{
    (void)state;
    begin(0, FAILOVER_AUTO);
    lab_request(&lab, 0, REQUEST_PAUSE);
    lab_run(&lab, 500);
    assert_true(lab.nodes[0].core.state.is_paused);
    lab_crash_postgres(&lab, 0);
    expect_primary(0, 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_next_candidate_takes_over_from_one_that_died),
        cmocka_unit_test(the_declared_one_goes_on_with_its_reign),
        cmocka_unit_test(the_only_candidate_goes_on_with_its_reign),
        cmocka_unit_test(one_that_died_between_two_steps_of_its_promotion_goes_on),
        cmocka_unit_test(one_that_died_just_after_its_promotion_goes_on),
        cmocka_unit_test(an_agent_that_is_started_again_in_the_middle_goes_on),
        cmocka_unit_test(a_promotion_that_outlives_its_lease_is_not_the_last),
        cmocka_unit_test(a_promotion_that_stands_still_is_ended),
        cmocka_unit_test(standbys_whose_replay_is_held_restart_one_after_the_other),
        cmocka_unit_test(one_whose_replay_is_held_restarts_before_its_promotion),
        cmocka_unit_test(while_paused_a_crash_is_answered_by_a_restart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
