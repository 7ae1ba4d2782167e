/*
 * The decision whether a statement may take more of the disks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/reserve.h"
#include "fence/room_rule.h"

#define MB (INT64_C(1) << 20)
#define RESERVE (256 * MB)
#define SMALL 8192
#define LARGE (2 * MB)
#define PASSES (-2)

static struct room_disks
three(int64_t own_mb, int64_t first_mb, int64_t second_mb)
{
    return (struct room_disks){.reserve = RESERVE,
                               .own = own_mb * MB,
                               .n_needed = 1,
                               .standbys = {{first_mb * MB, 0, true, first_mb * MB},
                                            {second_mb * MB, 0, true, second_mb * MB}}};
}

/* The disk for which the claim fails. */
static int
blamed(struct room_disks disks, enum room_use use, int64_t taken)
{
    const struct room_verdict v = room_judge(&disks, &(struct room_claim){use, taken, 0, taken});

    return v.fails ? v.disk : PASSES;
}

static void
large_transactions_fail_first_then_rows_then_changes(void **state)
{
    (void)state;
    assert_int_equal(blamed(three(256, 999, 999), ROOM_GROWS, LARGE), PASSES);
    assert_int_equal(blamed(three(255, 999, 999), ROOM_GROWS, LARGE), ROOM_OWN_DISK);
    assert_int_equal(blamed(three(128, 999, 999), ROOM_GROWS, SMALL), PASSES);
    assert_int_equal(blamed(three(127, 999, 999), ROOM_GROWS, SMALL), ROOM_OWN_DISK);
    assert_int_equal(blamed(three(64, 999, 999), ROOM_BEGINS, 0), PASSES);
    assert_int_equal(blamed(three(63, 999, 999), ROOM_BEGINS, 0), ROOM_OWN_DISK);
    assert_int_equal(blamed(three(1, 1, 1), ROOM_LOGS, SMALL), PASSES);
}

static void
a_statement_must_fit_on_the_standbys_that_commits_need(void **state)
{
    struct room_disks disks = three(999, 999, 100);

    (void)state;
    assert_int_equal(blamed(three(999, 200, 190), ROOM_GROWS, LARGE), 0);
    assert_int_equal(blamed(three(999, 110, 100), ROOM_GROWS, SMALL), 0);
    assert_int_equal(blamed(three(999, 100, 100), ROOM_GROWS, SMALL), 0);
    disks.n_needed = 2;
    assert_int_equal(blamed(disks, ROOM_GROWS, SMALL), 1);
    disks = three(999, 1, 1);
    disks.n_needed = 0;
    assert_int_equal(blamed(disks, ROOM_GROWS, LARGE), PASSES);
}

static void
temporary_and_unlogged_data_need_space_only_on_the_primary(void **state)
{
    (void)state;
    assert_int_equal(blamed(three(999, 1, 1), ROOM_SPILLS, LARGE), PASSES);
    assert_int_equal(blamed(three(999, 1, 1), ROOM_GROWS_UNLOGGED, LARGE), PASSES);
    assert_int_equal(blamed(three(255, 1, 1), ROOM_GROWS_UNLOGGED, LARGE), ROOM_OWN_DISK);
    assert_int_equal(blamed(three(255, 1, 1), ROOM_GROWS_UNLOGGED, SMALL), PASSES);
    assert_int_equal(blamed(three(127, 1, 1), ROOM_GROWS_UNLOGGED, SMALL), ROOM_OWN_DISK);
}

/* The standby had `found_mb` free. Then the transaction and others used some of that. */
static int
blamed_beside_spare(enum room_use use, int64_t found_mb, int64_t own_mb, int64_t others_mb)
{
    struct room_disks disks = three(99999, 99999, found_mb);

    disks.standbys[1].coming = (own_mb + others_mb) * MB;
    return blamed(disks, use, own_mb * MB);
}

static void
a_spare_standby_fails_only_the_statement_that_fills_its_disk(void **state)
{
    static const enum room_use USES[] = {ROOM_GROWS, ROOM_REWRITES, ROOM_LOGS};

    (void)state;
    for (size_t i = 0; i < sizeof USES / sizeof USES[0]; i++) {
        for (int64_t found = 1; found < 5000; found++) {
            assert_int_equal(blamed_beside_spare(USES[i], found, 31, 0), PASSES);
            assert_int_equal(blamed_beside_spare(USES[i], found, 31, 9000), PASSES);
            assert_int_equal(blamed_beside_spare(USES[i], found, found * 3 / 4, 0), PASSES);
            assert_int_equal(blamed_beside_spare(USES[i], found, found / 5, found), PASSES);
            assert_int_equal(blamed_beside_spare(USES[i], found, found - 31, 0) == 1, found >= 128);
        }
    }
    assert_int_equal(blamed_beside_spare(ROOM_GROWS, 4000, 3744, 0), PASSES);
    assert_int_equal(blamed_beside_spare(ROOM_GROWS, 4000, 3745, 0), 1);
    assert_int_equal(blamed_beside_spare(ROOM_GROWS, 400, 101, 202), 1); /* three writers */
}

static void
what_is_not_known_refuses_nothing(void **state)
{
    struct room_disks disks = three(0, 1, 1);

    (void)state;
    assert_int_equal(blamed(three(999, 0, 1), ROOM_GROWS, LARGE), PASSES);
    disks.reserve = 0;
    disks.standbys[0].coming = 9 * MB;
    assert_int_equal(blamed(disks, ROOM_GROWS, LARGE), PASSES);
}

static void
what_gives_room_back_borrows_half_of_the_way_to_the_next_line(void **state)
{
    const struct room_disks disks = three(100, 999, 999);

    (void)state;
    assert_int_equal(
        room_judge(&disks, &(struct room_claim){ROOM_REWRITES, LARGE, 128 * MB, 0}).line, 96 * MB);
    assert_int_equal(room_judge(&disks, &(struct room_claim){ROOM_LOGS, LARGE, 256 * MB, 0}).line,
                     192 * MB);
    assert_int_equal(room_judge(&disks, &(struct room_claim){ROOM_SPILLS, LARGE, 900 * MB, 0}).line,
                     RESERVE);
}

static void
nothing_fails_above_the_reserve_and_nothing_large_passes_below_the_last_line(void **state)
{
    unsigned seed = 85;

    (void)state;
    for (int i = 0; i < 100000; i++) {
        const int64_t own = rand_r(&seed) % 600;
        const int64_t first = 1 + rand_r(&seed) % 600;
        const int64_t second = 1 + rand_r(&seed) % 600;
        const struct room_disks disks = three(own, first, second);
        const struct room_claim claim = {(enum room_use)(i % ROOM_USES),
                                         i % 2 == 0 ? SMALL : LARGE,
                                         rand_r(&seed) % 900 * MB,
                                         0};
        const bool fails = room_judge(&disks, &claim).fails;

        assert_false(fails && own >= 256 && first >= 256 && second >= 256);
        assert_false(!fails && own < 64 && claim.taken == LARGE);
    }
}

static void
the_reserve_fits_the_disk(void **state)
{
    (void)state;
    assert_int_equal(reserve_bytes(RESERVE_AUTO, 0), 0);
    assert_int_equal(reserve_bytes(RESERVE_AUTO, 300 * MB), 150 * MB);
    assert_int_equal(reserve_bytes(RESERVE_AUTO, 5000 * MB), 256 * MB);
    assert_int_equal(reserve_bytes(RESERVE_AUTO, 40000 * MB), 800 * MB);
    assert_int_equal(reserve_bytes(RESERVE_AUTO, 900000 * MB), 2048 * MB);
    assert_int_equal(reserve_bytes(0, 5000 * MB), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_transactions_fail_first_then_rows_then_changes),
        cmocka_unit_test(a_statement_must_fit_on_the_standbys_that_commits_need),
        cmocka_unit_test(temporary_and_unlogged_data_need_space_only_on_the_primary),
        cmocka_unit_test(a_spare_standby_fails_only_the_statement_that_fills_its_disk),
        cmocka_unit_test(what_is_not_known_refuses_nothing),
        cmocka_unit_test(what_gives_room_back_borrows_half_of_the_way_to_the_next_line),
        cmocka_unit_test(
            nothing_fails_above_the_reserve_and_nothing_large_passes_below_the_last_line),
        cmocka_unit_test(the_reserve_fits_the_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
