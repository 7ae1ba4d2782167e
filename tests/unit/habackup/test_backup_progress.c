/*
 * Goal:   the progress of a backup or restore counts every file, and shows no wrong number.
 * Method: lines in each form that pgBackRest 2.45 to 2.59 write, and lines in other forms.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/postgres/process/pg_progress.h"
#include "base/err.h"
#include "tools/habackup/backup/tally.h"

#define DETAIL "2026-01-01 00:00:00.000 P01 DETAIL: "
#define MB (1 << 20)

static void
every_form_counts_the_size_that_the_percentage_is_based_on(void **unused)
{
    static const char *const LINES[] = {
        DETAIL "backup file /d/1 (1.5MB, 25.00%) checksum 1f",
        DETAIL "backup file n1:/d/1 (bundle 1/0, 1.5MB, 25.00%) checksum 1f",
        DETAIL "backup file /d/1 (1.5MB->2GB, 25.00%) checksum 1f",
        DETAIL "store truncated file /d/1 (1.5MB->0B, 25.00%)",
        DETAIL "match file from prior backup /d/1 (1536KB, 25.00%) checksum 1f",
        DETAIL "restore file /d/1 (bi 1.5MB, 25.00%) checksum 1f",
        DETAIL "restore file /d/1 (bi 8KB/1.5MB, 25.00%) checksum 1f",
        DETAIL "restore file /d/1 (bundle 20260101-000000F/1/16, bi 1.5MB, 25.00%) checksum 1f",
        DETAIL "restore file /d/1 - exists and matches backup (1.5MB, 25.00%) checksum 1f",
        DETAIL "restore file /d (9GB, 99.00%)/1 (1.5MB, 25.00%) checksum 1f",
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(LINES); i++) {
        struct tally t = {0};

        tally_take_line(&t, DETAIL "sync path '/d (old)'");
        tally_take_line(&t, LINES[i]);
        assert_int_equal((uint64_t)t.done_bytes, 3 * MB / 2);
        assert_int_equal((uint64_t)t.total_bytes, 6 * MB);
    }
}

static void
files_of_other_databases_are_left_out(void **unused)
{
    struct tally t = {0};

    (void)unused;
    tally_take_line(&t, DETAIL "restore zeroed file /d/1 (80MB, 80.00%)");
    tally_take_line(&t, DETAIL "restore file /d/2 (10MB, 90.00%) checksum 1f");
    assert_int_equal((uint64_t)t.done_bytes, 10 * MB);
    assert_int_equal((uint64_t)t.total_bytes, 20 * MB);
}

static void
an_unknown_form_withdraws_the_figures(void **unused)
{
    static const char *const LINES[] = {DETAIL "restore file /d/2 (zs 1MB, 50.00%)",
                                        DETAIL "restore file /d/2 (1MiB, 50.00%)",
                                        DETAIL "restore file /d/2 (50.00%, 1MB)",
                                        DETAIL "restore file /d/2 (1MB, 150.00%)"};

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(LINES); i++) {
        struct tally t = {0};

        tally_take_line(&t, DETAIL "restore file /d/1 (1MB, 25.00%)");
        tally_take_line(&t, LINES[i]);
        tally_take_line(&t, DETAIL "restore file /d/3 (1MB, 75.00%)");
        assert_true(t.is_unreliable);
        assert_int_equal((uint64_t)t.total_bytes, 0);
    }
}

static void
a_phase_begins_without_figures_and_never_exceeds_its_total(void **unused)
{
    struct pg_progress p = {0};

    (void)unused;
    assert_string_equal(pg_progress_phase(&p), PHASE_PREPARING);
    assert_true(pg_progress_take(&p, PHASE_LINE PHASE_RESTORING, 1));
    assert_true(pg_progress_take(&p, "30/20 kB", 2));
    assert_string_equal(pg_progress_phase(&p), PHASE_RESTORING);
    assert_int_equal(p.total_bytes, 30 * 1024);
    assert_true(pg_progress_take(&p, PHASE_LINE PHASE_REPLAYING, 3));
    assert_string_equal(pg_progress_phase(&p), PHASE_REPLAYING);
    assert_int_equal(p.total_bytes, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_counts_the_size_that_the_percentage_is_based_on),
        cmocka_unit_test(files_of_other_databases_are_left_out),
        cmocka_unit_test(an_unknown_form_withdraws_the_figures),
        cmocka_unit_test(a_phase_begins_without_figures_and_never_exceeds_its_total),
    };

    return cmocka_run_group_tests_name("backup_progress", tests, NULL, NULL);
}
