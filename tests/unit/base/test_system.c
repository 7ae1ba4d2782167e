/*
 * Goal:   the shared ways to run a program and to read a number, a file and /proc keep their word.
 * Method: shell scripts as programs. Each of their processes holds a pipe, which ends with the
 *         last. Files are in a temporary directory; /proc is asked about this test and its child.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/number.h"
#include "base/system/beat_timers.h"
#include "base/system/proc.h"
#include "base/system/program.h"
#include "base/system/small_file.h"

#define SHORT_MS 300
#define PATIENCE_MS 20000

static char said[16];

static int
run(const char *script, unsigned limit_ms)
{
    static char word[] = "WORD=given";
    char *const env[] = {word, NULL};
    const char *const argv[] = {"sh", "-c", script, NULL};
    const struct program program = {.argv = argv, .env = env, .input = PROGRAM_NO_INPUT};
    int held[2];

    assert_int_equal(pipe(held), 0);
    const int status = program_run(&program, limit_ms, said, sizeof said);
    struct pollfd ended = {.fd = held[0], .events = POLLIN};

    (void)close(held[1]);
    assert_int_equal(poll(&ended, 1, PATIENCE_MS), 1);
    (void)close(held[0]);
    return status;
}

static void
a_program_that_ends_gives_its_status_and_its_first_words(void **state)
{
    const char *const missing[] = {"/no/such/program", NULL};

    (void)state;
    assert_int_equal(run("echo 0123456789; seq 100000 >&2; exit 3", PATIENCE_MS), 3);
    assert_string_equal(said, "0123456789\n1\n2\n");
    assert_int_equal(run("sleep 60 & cat; echo $WORD$HOME", PATIENCE_MS), 0);
    assert_string_equal(said, "given\n");
    assert_int_equal(program_run(&(struct program){.argv = missing}, PATIENCE_MS, said, 1),
                     PROGRAM_NOT_STARTED);
}

static void
a_program_that_hangs_is_killed_with_its_children(void **state)
{
    (void)state;
    assert_int_equal(run("sleep 60; true", SHORT_MS), -1);
    assert_int_equal(run("exec >&- 2>&-; sleep 60; true", SHORT_MS), -1);
    assert_int_equal(run("yes; true", SHORT_MS), -1);
}

static void
a_number_is_digits_alone_and_within_its_limit(void **state)
{
    static const char *const BAD[] = {"", "-1", "+1", " 1", "1 ", "0x1", "18446744073709551616"};
    uint64_t n = 7;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(BAD); i++) {
        assert_false(number_parse(BAD[i], UINT64_MAX, &n));
    }
    assert_false(number_parse("256", 255, &n) || number_parse("1", 0, &n));
    assert_int_equal(n, 7);
    assert_true(number_parse("0255", 255, &n) && n == 255);
    assert_true(number_parse("18446744073709551615", UINT64_MAX, &n) && n == UINT64_MAX);
}

static void
a_file_is_replaced_without_following_a_link(void **state)
{
    const struct small_file file = {.data = "content", .len = 7, .is_synced = true};
    char path[] = "/tmp/test_system.XXXXXX";

    (void)state;
    assert_non_null(mkdtemp(path));
    const int dir = open(path, O_RDONLY | O_DIRECTORY);

    assert_int_equal(symlinkat("other", dir, "a") + symlinkat("other", dir, "a.tmp"), 0);
    assert_true(small_file_replace(dir, "a", &file) && small_file_sync(path));
    assert_int_equal(small_file_read(said, sizeof said, "%s/a", path), 7);
    assert_int_equal(small_file_read_fd(openat(dir, "a", O_RDONLY), said, 4), 3);
    assert_string_equal(said, "con");
    assert_int_equal(small_file_read(said, sizeof said, "%s/other", path), -1);
    assert_int_equal(errno, ENOENT);
    assert_string_equal(said, "");
    assert_int_equal(mkfifoat(dir, "pipe", 0600), 0);
    assert_int_equal(small_file_read(said, sizeof said, "%s/pipe", path), 0);
    assert_int_equal(unlinkat(dir, "a", 0) + unlinkat(dir, "pipe", 0), 0);
    assert_int_equal(close(dir) + rmdir(path), 0);
}

static void
standard_input_is_read_to_its_end_however_slowly_it_comes(void **state)
{
    const int own = dup(STDIN_FILENO);
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    const pid_t writer = fork();

    if (writer == 0) {
        (void)poll(NULL, 0, 200);
        _exit(!small_file_write(ends[1], "late", 4));
    }
    assert_int_equal(dup2(ends[0], STDIN_FILENO) + close(ends[0]) + close(ends[1]), 0);
    assert_int_equal(small_file_read(said, sizeof said, "/dev/stdin"), 4);
    assert_string_equal(said, "late");
    assert_int_equal(waitpid(writer, NULL, 0), writer);
    assert_int_equal(dup2(own, STDIN_FILENO) + close(own), 0);
}

static bool
has(struct proc_list list, pid_t wanted)
{
    pid_t pid;

    while ((pid = proc_list_next(&list)) != 0 && pid != wanted) {
    }
    proc_list_close(&list);
    return pid != 0;
}

static void
a_process_is_found_whatever_its_name(void **state)
{
    const char *const argv[] = {"sleep", "60", NULL};
    const pid_t child = program_start(&(struct program){.argv = argv, .death_signal = SIGKILL});
    struct proc_stat st;

    (void)state;
    assert_true(child > 0);
    assert_int_equal(prctl(PR_SET_NAME, "a) Z 1\n(b"), 0);
    assert_true(proc_stat_read(getpid(), &st));
    assert_string_equal(st.name, "a) Z 1\n(b");
    assert_int_equal(st.state, 'R');
    assert_int_equal(st.parent, getppid());
    assert_true(has(proc_list_all(), child) && has(proc_list_children(getpid()), child));
    assert_false(has(proc_list_children(child), getpid()));
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_false(proc_stat_read(child, &st) || has(proc_list_all(), child));
}

static size_t
count_timers(const void *timer)
{
    size_t n = 0;

    for (size_t i = 0; i < BEAT_TIMERS_MAX; i++) {
        n += beat_timers()[i].timer == timer;
    }
    return n;
}

static void
a_timer_is_in_the_beat_once_and_until_it_is_removed(void **state)
{
    void *const a = state;
    void *const b = state + 1;

    beat_timers_add(a, NULL);
    beat_timers_add(b, NULL);
    beat_timers_add(b, NULL);
    beat_timers_remove(a);
    assert_int_equal(count_timers(a), 0);
    assert_int_equal(count_timers(b), 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_program_that_ends_gives_its_status_and_its_first_words),
        cmocka_unit_test(a_program_that_hangs_is_killed_with_its_children),
        cmocka_unit_test(a_number_is_digits_alone_and_within_its_limit),
        cmocka_unit_test(a_file_is_replaced_without_following_a_link),
        cmocka_unit_test(standard_input_is_read_to_its_end_however_slowly_it_comes),
        cmocka_unit_test(a_process_is_found_whatever_its_name),
        cmocka_unit_test(a_timer_is_in_the_beat_once_and_until_it_is_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
