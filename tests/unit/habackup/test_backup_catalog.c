/*
 * Goal:   a restore starts from a backup that leads to its target, and no hole is overlooked.
 * Method: an archive of the timelines 1, 2 and 5, in which timeline 1 went on after its fork.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/habackup/catalog.h"

#define BACKUP(label, segment, start, stop, at)                                                    \
    "{\"label\":\"" label "\",\"type\":\"full\",\"database\":{\"id\":1},\"archive\":{\"start\":"   \
    "\"" segment "\"},\"lsn\":{\"start\":\"" start "\",\"stop\":\"" stop "\"},\"timestamp\":{"     \
    "\"start\":1,\"stop\":" at "}}"

/* clang-format off */
static const char INFO[] =
    "[{\"name\":\"c1\",\"status\":{\"code\":0},\"db\":[{\"system-id\":18446744073709551615}],"
    "\"archive\":[{\"id\":\"15-1\",\"database\":{\"id\":1}}],\"backup\":["
    BACKUP("first", "0000000100000000000000FE", "0/FE000028", "0/FE000100", "100") ","
    BACKUP("lost", "000000010000000100000001", "1/1000028", "1/1000100", "200") ","
    BACKUP("last", "000000050000000100000003", "1/3000028", "1/3000100", "300") "]}]";
/* clang-format on */

static const char HISTORY[] = "1\t1/500\tno reason\n\n2\t1/2000000\tno reason\n";
static const char *const NEEDED[] = {"0000000100000000000000FE",
                                     "0000000100000000000000FF",
                                     "000000020000000100000000",
                                     "000000020000000100000001",
                                     "000000050000000100000002",
                                     "000000050000000100000003"};
static struct catalog c;

/* In the place of the segment `lacking` there are only files that look like it. */
static void
load(size_t lacking)
{
    char paths[2048] = "00000005.history\nd/000000010000000100000000-a.zst\n"
                       "d/000000010000000100000001-a.zst\n";
    struct err err = {0};

    catalog_free(&c);
    for (size_t i = 0; i < HA_COUNT_OF(NEEDED); i++) {
        const size_t len = strlen(paths);

        (void)snprintf(paths + len,
                       sizeof paths - len,
                       "d/%s.partial-a.zst\nd/%s-a.zst%s\n",
                       NEEDED[i],
                       NEEDED[i],
                       i == lacking ? ".pgbackrest.tmp" : "");
    }
    assert_int_equal(catalog_read_backups(&c, INFO, "", &err), HA_OK);
    assert_int_equal(c.n_backups, 3);
    catalog_read_segments(&c, &c.backups[2], paths);
    assert_int_equal(c.newest_timeline, 5);
    assert_int_equal(catalog_read_history(&c, 5, HISTORY, &err), HA_OK);
}

static void
every_missing_segment_is_named(void **state)
{
    (void)state;
    for (size_t i = 0; i <= HA_COUNT_OF(NEEDED); i++) {
        load(i);
        const struct catalog_walk walk = catalog_walk(&c, &c.backups[0], 0x104000000);

        assert_int_equal(walk.n_segments, i);
        assert_int_equal(walk.has_hole, i < HA_COUNT_OF(NEEDED));
        assert_true(!walk.has_hole || strcmp(walk.missing, NEEDED[i]) == 0);
    }
    catalog_free(&c);
}

static void
a_backup_beyond_a_fork_or_the_target_is_never_chosen(void **state)
{
    (void)state;
    load(SIZE_MAX);
    assert_string_equal(catalog_choose(&c, CATALOG_LATEST)->label, "last");
    assert_string_equal(catalog_choose(&c, (struct catalog_target){300, UINT64_MAX, false})->label,
                        "first");
    assert_string_equal(catalog_choose(&c, (struct catalog_target){999, 0x1030000FF, false})->label,
                        "first");
    assert_null(catalog_choose(&c, (struct catalog_target){100, UINT64_MAX, false}));
    catalog_free(&c);
}

/* It decides the major version and the archive: before an upgrade, these are others. */
static void
the_newest_backup_before_a_target_is_found_by_time_and_by_lsn(void **state)
{
    (void)state;
    load(SIZE_MAX);
    assert_ptr_equal(catalog_before(&c, CATALOG_LATEST), &c.backups[2]);
    assert_ptr_equal(catalog_before(&c, (struct catalog_target){300, UINT64_MAX, false}),
                     &c.backups[1]);
    assert_ptr_equal(catalog_before(&c, (struct catalog_target){999, 0xFF000000, false}),
                     &c.backups[0]);
    assert_null(catalog_before(&c, (struct catalog_target){999, 1, false}));
    catalog_free(&c);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_missing_segment_is_named),
        cmocka_unit_test(a_backup_beyond_a_fork_or_the_target_is_never_chosen),
        cmocka_unit_test(the_newest_backup_before_a_target_is_found_by_time_and_by_lsn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
