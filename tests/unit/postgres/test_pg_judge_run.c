/*
 * Goal:   a judge that hangs ends at its limit with all that it has started, however it hangs.
 * Method: shell scripts as judges. Each of their processes holds a pipe, which ends with the last.
 */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/process/pg_judge_run.h"

#define SHORT_MS 300
#define PATIENCE_MS 20000

static struct postgres pg;
static char said[16];

static int
judge(const char *script, unsigned limit_ms)
{
    const char *const argv[] = {"/bin/sh", "-c", script, NULL};
    int held[2];

    assert_int_equal(pipe(held), 0);
    const int status = pg_judge_run(&pg, argv, PG_JUDGE_NO_INPUT, limit_ms, said, sizeof said);
    struct pollfd ended = {.fd = held[0], .events = POLLIN};

    (void)close(held[1]);
    assert_int_equal(poll(&ended, 1, PATIENCE_MS), 1);
    (void)close(held[0]);
    return status;
}

static void
a_judge_that_ends_gives_its_status_and_its_first_words(void **state)
{
    (void)state;
    assert_int_equal(judge("echo 0123456789; seq 100000 >&2; exit 3", PG_JUDGE_LIMIT_MS), 3);
    assert_string_equal(said, "0123456789\n1\n2\n");
    assert_int_equal(judge("sleep 60 & echo left", PG_JUDGE_LIMIT_MS), 0);
    assert_string_equal(said, "left\n");
}

static void
a_judge_that_hangs_is_killed_with_its_children(void **state)
{
    (void)state;
    assert_int_equal(judge("sleep 60; true", SHORT_MS), -1);
    assert_int_equal(judge("exec >&- 2>&-; sleep 60; true", SHORT_MS), -1);
    assert_int_equal(judge("yes; true", SHORT_MS), -1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_judge_that_ends_gives_its_status_and_its_first_words),
        cmocka_unit_test(a_judge_that_hangs_is_killed_with_its_children),
    };

    pg.config.uid = geteuid();
    pg.config.gid = getegid();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
