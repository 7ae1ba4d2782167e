/*
 * Goal:   members scrub one at a time, and a damaged standby is rebuilt only from a primary that
 *         has just passed, and only while no commit depends on that standby.
 * Method: real cores on virtual time (tests/lib/corelab.h), whose scrubs take 5 s.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/view/damage.h"
#include "base/level.h"
#include "tests/lib/corelab.h"

static struct lab lab;
static unsigned n_copies; /* that have begun since begin() */

static struct sim_pg *
pg_of(unsigned i)
{
    return &lab.nodes[i].pg;
}

static void
begin(uint8_t failover, uint8_t sync)
{
    lab_init(&lab, 3, 0, failover);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_run(&lab, 20000);
    n_copies = 0;
}

/* At no moment do two members scrub. */
static void
run(int64_t ms)
{
    for (; ms > 0; ms -= 10) {
        unsigned n_scrubbing = 0;
        unsigned was_copying = 0;

        for (unsigned i = 0; i < 3; i++) {
            was_copying |= (unsigned)(pg_of(i)->op == PG_OP_CLONE) << i;
        }
        lab_run(&lab, 10);
        for (unsigned i = 0; i < 3; i++) {
            n_scrubbing += lab.nodes[i].is_on && pg_of(i)->scrub.wish.order == SCRUB_RUN;
            n_copies += pg_of(i)->op == PG_OP_CLONE && (was_copying >> i & 1) == 0;
        }
        assert_true(n_scrubbing <= 1);
    }
    assert_int_equal(lab.violations, 0);
}

static void
run_until_copy(unsigned i)
{
    for (unsigned ms = 0; ms < 30000 && pg_of(i)->op != PG_OP_CLONE; ms += 10) {
        run(10);
    }
    assert_int_equal(pg_of(i)->op, PG_OP_CLONE);
}

static uint32_t
n_scrubs(unsigned i)
{
    return pg_of(i)->scrub.facts.n_ended;
}

static void
members_that_are_asked_scrub_one_at_a_time(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    for (unsigned i = 0; i < 3; i++) {
        lab_request(&lab, i, REQUEST_SCRUB);
    }
    run(60000);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(n_scrubs(i), 1);
    }
}

static void
the_schedule_repeats_until_it_is_canceled(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    lab.nodes[1].core.config.scrub_every_s = 60;
    pg_of(1)->scrub.facts.since_s = 1;
    run(140000);
    assert_int_equal(n_scrubs(1), 2);
    lab_request(&lab, 1, REQUEST_SCRUB_CANCEL);
    run(140000);
    assert_int_equal(n_scrubs(1), 2);
    assert_int_equal(n_scrubs(0) + n_scrubs(2), 0);
}

static void
scrubs_and_repairs_can_be_turned_off(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_OFF);
    lab.nodes[2].core.config.scrub_every_s = 7 * 86400;
    pg_of(2)->scrub.facts.is_owed = true;
    run(1000);
    assert_int_equal(lab.nodes[2].core.scrub.need, SCRUB_NEED_SCHEDULE);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].core.config.scrub_every_s = 0;
        lab.nodes[i].core.config.heal = HEAL_SETTING_OFF;
    }
    pg_of(0)->has_bad_page = true;
    run(3000);
    assert_int_equal(lab.nodes[2].core.scrub.need, SCRUB_NEED_NONE);
    assert_false(damage_is_healed(&lab.nodes[1].core));
    assert_int_equal(lab_primary(&lab), 0);
    lab.nodes[0].core.config.heal = HEAL_SETTING_ON;
    run(60000);
    assert_true(lab_primary(&lab) > 0);
    assert_false(pg_of(0)->has_bad_page);
}

static void
a_standby_is_copied_from_a_primary_that_has_just_passed(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    lab.nodes[1].core.config.is_clonefrom = true;
    lab_request(&lab, 0, REQUEST_SCRUB);
    run(10000);
    pg_of(2)->has_bad_page = true;
    run_until_copy(2);
    assert_int_equal(n_scrubs(0), 2);
    assert_string_equal(pg_of(2)->op_from, lab_address(&lab, 0));
}

static void
the_old_data_stay_until_the_copy_has_passed(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    pg_of(2)->has_bad_page = pg_of(2)->scrub.hangs = true;
    run(60000);
    assert_true(pg_of(2)->is_streaming && !pg_of(2)->has_bad_page && pg_of(2)->has_old);
    pg_of(2)->scrub.hangs = false;
    run(10000);
    assert_false(pg_of(2)->has_old);
}

static void
a_copy_that_is_damaged_too_is_not_replaced_again(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    pg_of(2)->has_bad_page = pg_of(2)->scrub.hangs = true;
    run(60000);
    n_copies = 0;
    pg_of(2)->scrub.hangs = false;
    pg_of(2)->scrub.has_unread_bad_page = true;
    run(120000);
    assert_int_equal(n_copies, 0);
    assert_true(pg_of(2)->has_old);
    assert_int_equal(lab.nodes[2].core.status.heal, HEAL_FAILED);
}

static void
a_copy_that_fails_is_not_tried_again_soon(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    lab.nodes[2].ails[AIL_COPIES_FAIL] = pg_of(2)->has_bad_page = true;
    run(300000);
    assert_int_equal(n_copies, 1);
    assert_true(pg_of(2)->is_streaming);
}

static void
nothing_is_replaced_where_the_scrubs_find_all_damaged(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_OFF);
    pg_of(0)->scrub.has_unread_bad_page = pg_of(1)->scrub.has_unread_bad_page = true;
    pg_of(2)->has_bad_page = true;
    run(120000);
    assert_true(pg_of(0)->has_bad_page && pg_of(1)->has_bad_page && pg_of(2)->has_bad_page);
    assert_int_equal(n_copies, 0);
    assert_true(lab_primary(&lab) >= 0);
}

static void
a_standby_that_commits_depend_on_waits_for_another(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_QUORUM);
    lab_power_off(&lab, 1);
    pg_of(2)->has_bad_page = true;
    run(60000);
    assert_int_equal(n_copies, 0);
    assert_int_equal(lab.nodes[2].core.status.heal, HEAL_NOT_SPARED);
    lab_power_on(&lab, 1);
    run_until_copy(2);
}

static void
a_source_passes_only_in_a_comparison_with_a_standby(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    pg_of(1)->is_paused = pg_of(2)->is_paused = pg_of(2)->has_bad_page = true;
    run(60000);
    assert_int_equal(n_scrubs(0), 0);
    pg_of(2)->is_paused = false;
    run_until_copy(2);
}

static void
a_healing_takes_the_turn_from_a_long_scrub(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    pg_of(1)->scrub.hangs = true;
    lab_request(&lab, 1, REQUEST_SCRUB);
    run(2000);
    pg_of(2)->has_bad_page = true;
    run(2000);
    assert_int_equal(pg_of(1)->scrub.wish.order, SCRUB_WAIT);
    run_until_copy(2);
}

static void
a_delayed_standby_is_left_to_an_operator(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    lab.nodes[2].core.config.delay_ms = 1000;
    pg_of(2)->has_bad_page = true;
    run(60000);
    assert_int_equal(n_copies, 0);
}

static void
a_healing_without_room_says_so_and_a_reinit_cures_it(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    lab.nodes[2].fits_one_copy = pg_of(2)->has_bad_page = true;
    run(60000);
    assert_int_equal(lab.nodes[2].core.status.heal, HEAL_NO_ROOM);
    lab_request(&lab, 2, REQUEST_REINIT);
    run(60000);
    assert_true(pg_of(2)->is_streaming && !pg_of(2)->has_bad_page);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_that_are_asked_scrub_one_at_a_time),
        cmocka_unit_test(the_schedule_repeats_until_it_is_canceled),
        cmocka_unit_test(scrubs_and_repairs_can_be_turned_off),
        cmocka_unit_test(a_standby_is_copied_from_a_primary_that_has_just_passed),
        cmocka_unit_test(the_old_data_stay_until_the_copy_has_passed),
        cmocka_unit_test(a_copy_that_is_damaged_too_is_not_replaced_again),
        cmocka_unit_test(a_copy_that_fails_is_not_tried_again_soon),
        cmocka_unit_test(nothing_is_replaced_where_the_scrubs_find_all_damaged),
        cmocka_unit_test(a_standby_that_commits_depend_on_waits_for_another),
        cmocka_unit_test(a_source_passes_only_in_a_comparison_with_a_standby),
        cmocka_unit_test(a_healing_takes_the_turn_from_a_long_scrub),
        cmocka_unit_test(a_delayed_standby_is_left_to_an_operator),
        cmocka_unit_test(a_healing_without_room_says_so_and_a_reinit_cures_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
