/*
 * Goal:   a standby marks exactly what the archive lacks, and a primary gives up a file only after
 *         the archive has taken another one between two refusals.
 * Method: a pg_wal of empty files; the test is WAL receiver and archiver.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/backup/pg_archive_marks.h"
#include "agent/postgres/common/pg_file.h"

#define MB (UINT64_C(1) << 20)
#define SEGMENT(timeline, number) "0000000" #timeline "000000000000000" #number

static char root[64];

static void
put(const char *name, const char *text)
{
    FILE *file = fopen(name, "we");

    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static bool
has(const char *name)
{
    return access(name, F_OK) == 0;
}

static struct pg_archive_job
a_job(void)
{
    return (struct pg_archive_job){
        .pgdata = root, .segment_bytes = MB, .timeline = 3, .lsn = 6 * MB + 100};
}

static struct pg_archive_job
lead(const char *refused)
{
    struct pg_archive_job job = a_job();

    (void)snprintf(job.refused, sizeof job.refused, "%s", refused);
    pg_archive_marks_lead(&job);
    return job;
}

static void
a_standby_marks_whole_files_that_the_archive_lacks(void **state)
{
    struct pg_archive_job job = a_job();

    (void)state;
    put(SEGMENT(1, 3) ".ready", "");
    put(SEGMENT(1, 4) ".done", "");
    put(SEGMENT(1, 5) ".done", "");
    put("../" SEGMENT(3, 5), "");
    put(SEGMENT(3, 5) ".done", "");
    put(SEGMENT(3, 6) ".done", "");
    put("../00000002.history", "# skipped\n");
    put("00000002.history.done", "");
    put("../00000003.history", "1\t0/500100\tpromoted\n");
    put("00000003.history.done", "");
    job.unarchived = (struct pg_unarchived){.lsn = 4 * MB, .timeline = 2};
    pg_archive_marks_follow(&job);
    assert_true(has(SEGMENT(1, 3) ".done"));
    assert_true(has(SEGMENT(1, 4) ".ready"));
    assert_true(has(SEGMENT(1, 5) ".done"));
    assert_true(has(SEGMENT(3, 5) ".ready"));
    assert_true(has(SEGMENT(3, 6) ".done"));
    assert_true(has("00000002.history.done"));
    assert_true(has("00000003.history.ready"));
    assert_false(job.has_hole);
    assert_int_equal(lead("").unarchived.lsn, 4 * MB);
    assert_int_equal(lead("").unarchived.timeline, 3);

    job.unarchived.lsn = 2 * MB;
    pg_archive_marks_follow(&job);
    assert_true(job.has_hole);
}

static void
a_refused_file_is_offered_again_when_the_archive_works(void **state)
{
    (void)state;
    put("00000003.history.done", "");
    put(SEGMENT(1, 4) ".ready", "");
    assert_false(lead(SEGMENT(1, 4)).is_given_up);
    assert_int_equal(lead("").unarchived.lsn, 4 * MB);
    assert_false(has(SEGMENT(1, 4) ".ready"));
    /* The times of files move with the kernel's tick. */
    for (int i = 0; i < 100000 && !lead("").is_changed; i++) {
        put(SEGMENT(3, 6) ".done", "x");
    }
    assert_true(has(SEGMENT(1, 4) ".ready"));
    assert_true(lead(SEGMENT(1, 4)).is_given_up);
    assert_int_equal(lead("").unarchived.lsn, 7 * MB);
}

static int
setup(void **state)
{
    (void)state;
    (void)snprintf(root, sizeof root, "/tmp/hawser-marks-XXXXXX");
    return mkdtemp(root) == NULL || chdir(root) != 0 || mkdir("pg_wal", 0700) != 0 ||
           mkdir("pg_wal/archive_status", 0700) != 0 || chdir("pg_wal/archive_status") != 0;
}

static int
teardown(void **state)
{
    (void)state;
    pg_file_remove_tree(root);
    return chdir("/");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_standby_marks_whole_files_that_the_archive_lacks, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_refused_file_is_offered_again_when_the_archive_works, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
