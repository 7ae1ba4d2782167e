/*
 * Goal:   half a segment of a new timeline is completed with the WAL of its own history, and with
 *         no other. tests/cluster/rejoin brings such a file about on real servers.
 * Method: WAL is made in memory, and parts of it are put into files of several timelines.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/wal/pg_fork.h"
#include "agent/postgres/wal/pg_wal_end.h"
#include "tests/lib/wal_writer.h"

#define SEGMENT (2U << 20)
#define HALF (3 * PG_WAL_PAGE_BYTES)
#define ALL 200000 /* the timeline before went on so far */

static uint8_t wal[SEGMENT];
static struct postgres pg;
static char pgdata[32];

static void
ignore(void *data, int level, const char *event, const char *text)
{
    (void)data;
    (void)level;
    (void)event;
    (void)text;
}

static int
open_file(unsigned timeline, const char *rest)
{
    char path[PG_PATH_MAX + 64];

    (void)snprintf(path, sizeof path, "%s/pg_wal/%08X%s", pgdata, timeline, rest);
    return open(path, O_RDWR | O_CREAT, 0600);
}

static void
put_segment(unsigned timeline, size_t len)
{
    const int fd = open_file(timeline, "0000000000000001");

    assert_true(ftruncate(fd, 0) == 0 && ftruncate(fd, SEGMENT) == 0);
    assert_int_equal(write(fd, wal, len), len);
    assert_int_equal(close(fd), 0);
}

/* Timeline 2 begins at the first offset, and 3 at the second. */
static void
put_histories(unsigned first, unsigned second)
{
    for (unsigned t = 2; t <= 3; t++) {
        const int fd = open_file(t, ".history");

        assert_true(dprintf(fd, "1\t0/%X\tno reason\n", SEGMENT + first) > 0);
        assert_true(t == 2 || dprintf(fd, "2\t0/%X\tno reason\n", SEGMENT + second) > 0);
        assert_int_equal(close(fd), 0);
    }
}

/* After a start the file has that much of the WAL, and nothing else. */
static void
check_start_leaves(unsigned timeline, size_t len)
{
    static const uint8_t zeroes[SEGMENT];
    static uint8_t got[SEGMENT];
    struct err err = {0};
    const int fd = open_file(timeline, "0000000000000001");

    assert_int_equal(pg_fork_complete_segments(&pg, &err), HA_OK);
    assert_int_equal(read(fd, got, SEGMENT), SEGMENT);
    assert_true(memcmp(got, wal, len) == 0 && memcmp(got + len, zeroes, SEGMENT - len) == 0);
    assert_int_equal(close(fd), 0);
}

static int
set_up(void **unused)
{
    struct wal_writer w = {wal, SEGMENT, SEGMENT, SEGMENT, 0, false};
    char path[PG_PATH_MAX + 64];

    (void)unused;
    while (w.lsn < SEGMENT + ALL) {
        wal_writer_add(&w, 100, false);
    }
    pg.config.pgdata = pgdata;
    pg.config.uid = getuid();
    pg.config.callbacks.on_log = ignore;
    pg.facts.control_timeline = 1;
    (void)snprintf(pgdata, sizeof pgdata, "/tmp/fork-XXXXXX");
    assert_non_null(mkdtemp(pgdata));
    (void)snprintf(path, sizeof path, "%s/pg_wal", pgdata);
    return mkdir(path, 0700);
}

static int
tear_down(void **unused)
{
    (void)unused;
    pg_file_remove_tree(pgdata);
    return 0;
}

static void
it_is_completed_up_to_the_fork_and_no_further(void **unused)
{
    (void)unused;
    put_segment(1, ALL);
    for (unsigned fork = 10 * PG_WAL_PAGE_BYTES; fork < 90000; fork += 5000) {
        put_histories(fork, ALL);
        put_segment(2, fork % PG_WAL_PAGE_BYTES == 0 ? 0 : HALF);
        check_start_leaves(2, fork);
    }
}

static void
a_file_that_goes_beyond_the_fork_stays_as_it_is(void **unused)
{
    (void)unused;
    put_histories(50000, ALL);
    put_segment(1, 50000);
    put_segment(2, 52000);
    check_start_leaves(2, 52000);
}

static void
a_timeline_without_wal_is_passed_over(void **unused)
{
    (void)unused;
    put_histories(50000, 50000);
    put_segment(1, ALL);
    put_segment(3, HALF);
    check_start_leaves(3, 50000);
}

static void
nothing_is_taken_from_beyond_an_earlier_fork(void **unused)
{
    (void)unused;
    put_histories(50000, 90000);
    put_segment(1, ALL);
    put_segment(3, HALF);
    check_start_leaves(3, HALF);
}

static void
no_server_starts_with_a_file_that_could_not_be_looked_at(void **unused)
{
    struct rlimit before;
    struct err err = {0};
    int rc;

    (void)unused;
    put_histories(50000, ALL);
    put_segment(1, ALL);
    put_segment(2, HALF);
    const int next = dup(0);

    /* Enough for pg_wal and one file at a time, but not for the source. */
    assert_true(close(next) == 0 && getrlimit(RLIMIT_NOFILE, &before) == 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){(rlim_t)next + 2, before.rlim_max}),
                     0);
    rc = pg_fork_complete_segments(&pg, &err);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(rc, HA_EIO);
    check_start_leaves(2, 50000);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(it_is_completed_up_to_the_fork_and_no_further),
        TEST(a_file_that_goes_beyond_the_fork_stays_as_it_is),
        TEST(a_timeline_without_wal_is_passed_over),
        TEST(nothing_is_taken_from_beyond_an_earlier_fork),
        TEST(no_server_starts_with_a_file_that_could_not_be_looked_at),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
