/*
 * Goal:   a reason has one code, and the parts of an error stay with their words.
 * Method: the whole table; faults that are merged, prefixed and cut off.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/reason.h"

static void
each_reason_has_a_code_of_its_own(void **unused)
{
    (void)unused;
    for (enum reason reason = REASON_NONE; reason < REASON_COUNT; reason++) {
        assert_int_equal(reason_from_code(reason_code(reason)), reason);
    }
    assert_int_equal(reason_from_code("of_tomorrow"), REASON_NONE);
}

static void
a_reason_outlives_a_prefix_but_not_the_next_error(void **unused)
{
    struct err err;

    (void)unused;
    assert_int_equal(reason_refuse(&err, REASON_PAUSED, "paused"), HA_EREFUSED);
    (void)err_prefix(&err, "n1");
    assert_int_equal(reason_of(&err), REASON_PAUSED);
    (void)err_set(&err, HA_EBUSY, "later");
    assert_int_equal(reason_of(&err), REASON_BUSY);
}

static void
add(struct err *err, unsigned line, const char *cause)
{
    (void)err_add(err, cause, "line %u", line);
    err_add_part(err, line, cause);
}

static void
parts_follow_their_words_when_the_text_moves(void **unused)
{
    static const char *const CAUSES[] = {"no method", "bad mask", "no method", "bad user"};
    char piece[HA_ERR_TEXT_MAX];
    struct err err = {0};

    (void)unused;
    for (unsigned i = 0; i < HA_COUNT_OF(CAUSES); i++) {
        add(&err, 10 + i, CAUSES[i]);
    }
    (void)err_prefix(&err, "pg_hba");
    for (unsigned i = 0; i < HA_COUNT_OF(CAUSES); i++) {
        assert_true(err_part_text(&err, i, piece));
        assert_string_equal(piece, CAUSES[i]);
        assert_int_equal(err.parts[i].number, 10 + i);
    }
    assert_false(err_part_text(&err, HA_COUNT_OF(CAUSES), piece));
    (void)err_prefix(&err, "%490s", "");
    assert_false(err_part_text(&err, 3, piece));
}

static void
parts_without_room_are_counted(void **unused)
{
    char piece[HA_ERR_TEXT_MAX];
    struct err err = {0};

    (void)unused;
    for (unsigned line = 1; line <= 100; line++) {
        (void)snprintf(piece, sizeof piece, "%060u", line);
        add(&err, line, piece);
    }
    assert_int_equal(err.n_parts, 100);
    assert_int_equal(err.parts[HA_ERR_PARTS_MAX - 1].number, HA_ERR_PARTS_MAX);
    assert_false(err_part_text(&err, HA_ERR_PARTS_MAX - 1, piece));
    assert_false(err_part_text(&err, 99, piece));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reason_has_a_code_of_its_own),
        cmocka_unit_test(a_reason_outlives_a_prefix_but_not_the_next_error),
        cmocka_unit_test(parts_follow_their_words_when_the_text_moves),
        cmocka_unit_test(parts_without_room_are_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
