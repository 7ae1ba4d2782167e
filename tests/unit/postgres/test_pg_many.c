/*
 * Goal:   what the agent does each second does not grow with a server's processes or with its
 *         backlog of WAL, and it still finds all.
 * Method: real processes and a real directory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/postgres/backup/pg_archive_marks.h"
#include "agent/postgres/health/pg_probe_host.h"

#define CHILDREN (PG_PROBE_LISTED_MAX + 2 * PG_PROBE_AT_ONCE)

static unsigned
count_stuck(struct pg_probe_job *job, unsigned looks)
{
    for (unsigned i = 0; i < looks; i++) {
        pg_probe_host_run(job);
    }
    return job->probe.n_stuck;
}

static void
processes_take_turns_and_a_stuck_one_stays_in_sight(void **state)
{
    static struct pg_probe_job job = {.pgdata = "/nowhere"};
    pid_t children[CHILDREN];

    (void)state;
    job.root = getpid();
    for (size_t i = 0; i < CHILDREN; i++) {
        children[i] = fork();
        assert_true(children[i] >= 0);
        while (children[i] == 0) {
            (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
            (void)poll(NULL, 0, -1);
        }
    }
    const pid_t stopped[] = {children[0], children[CHILDREN / 2], children[CHILDREN - 1]};

    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(kill(stopped[i], SIGSTOP), 0);
        assert_int_equal(waitpid(stopped[i], NULL, WUNTRACED), stopped[i]);
    }
    assert_in_range(count_stuck(&job, 1), 0, 1);
    assert_int_equal(count_stuck(&job, CHILDREN / PG_PROBE_AT_ONCE), 3);
    assert_int_equal(kill(stopped[1], SIGCONT), 0);
    assert_int_equal(count_stuck(&job, 1), 2);
    for (size_t i = 0; i < CHILDREN; i++) {
        assert_int_equal(kill(children[i], SIGKILL), 0);
        assert_int_equal(waitpid(children[i], NULL, 0), children[i]);
    }
}

static void
marks_are_read_again_only_after_a_change(void **state)
{
    char pgdata[] = "/tmp/hawser-many-XXXXXX";
    uint64_t stamp = 0;

    (void)state;
    assert_non_null(mkdtemp(pgdata));
    assert_int_equal(chdir(pgdata), 0);
    assert_false(pg_archive_marks_are_as_before(pgdata, &stamp));
    assert_false(pg_archive_marks_are_as_before(pgdata, &stamp));
    assert_int_equal(mkdir("pg_wal", 0700), 0);
    assert_int_equal(mkdir("pg_wal/archive_status", 0700), 0);
    for (unsigned i = 0; !pg_archive_marks_are_as_before(pgdata, &stamp); i++) {
        assert_in_range(i, 0, 600);
        (void)poll(NULL, 0, 100);
    }
    assert_int_equal(symlink("x", "pg_wal/archive_status/00000002.history.ready"), 0);
    assert_false(pg_archive_marks_are_as_before(pgdata, &stamp));
    assert_int_equal(unlink("pg_wal/archive_status/00000002.history.ready"), 0);
    assert_false(pg_archive_marks_are_as_before(pgdata, &stamp));
    assert_int_equal(rmdir("pg_wal/archive_status") + rmdir("pg_wal") + rmdir(pgdata), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(processes_take_turns_and_a_stuck_one_stays_in_sight),
        cmocka_unit_test(marks_are_read_again_only_after_a_change),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
