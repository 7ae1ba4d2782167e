/*
 * Goal:   a gateway finds a calm moment only after the transactions of the notice have ended, and
 *         gives up on a transaction in a hold only where that breaks no promise of HA_PAUSE_MS.
 * Method: facts and times are given by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/require.h"
#include "tools/hapool/calm.h"

static const struct hapool_fact NOTICE = {.notice_id = 7, .notice_until = 15000};
static const struct hapool_fact HOLD = {.hold_id = 8};
static const struct hapool_fact NOTHING;

static void
a_calm_moment_has_no_transaction_of_before_the_notice(void **state)
{
    static const struct {
        int64_t oldest, now;
        bool is_calm;
    } ROWS[] = {{0, 10000, true},
                {9999, 10000, false},
                {10000, 10020, false},
                {10010, 10020, true},
                {10010, 11000, false},
                {10010, 12500, true},
                {9999, 14999, false}};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct calm calm = {0};

        assert_true(calm_follow(&calm, &NOTICE, 10000));
        calm_look(&calm, &NOTICE, ROWS[i].oldest, ROWS[i].now);
        assert_int_equal(calm_follow(&calm, &NOTICE, ROWS[i].now), !ROWS[i].is_calm);
    }
}

static void
a_patient_gateway_gives_up_only_what_has_outlasted_the_notice(void **state)
{
    (void)state;
    for (int64_t oldest = 0; oldest < 2; oldest++) {
        struct calm calm = {0};

        (void)calm_follow(&calm, &NOTICE, 10000);
        calm_look(&calm, &NOTICE, oldest, 10000);
        assert_false(calm_follow(&calm, &HOLD, 15000));
        assert_false(calm_is_overdue(&calm, false, 15000 + CALM_OVERDUE_MS - 1));
        assert_true(calm_is_overdue(&calm, false, 15000 + CALM_OVERDUE_MS));
        assert_int_equal(calm_is_overdue(&calm, true, 15000 + CALM_OVERDUE_MS), oldest != 0);

        (void)calm_follow(&calm, &NOTHING, 20000); /* an earlier agent holds without a notice */
        (void)calm_follow(&calm, &HOLD, 30000);
        assert_false(calm_is_overdue(&calm, true, 40000));
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_calm_moment_has_no_transaction_of_before_the_notice),
        cmocka_unit_test(a_patient_gateway_gives_up_only_what_has_outlasted_the_notice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
