/*
 * Goal:   whatever is in the pulse page, the agent takes a whole beat of its own server from it, or
 *         nothing.
 * Method: the real reader on a temporary file, into which the test writes as the module does, and
 *         as it does not.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/err.h"
#include "fence/pulse_layout.h"
#include "fence/pulse_page.h"

static char dir[] = "/tmp/pulse-XXXXXX";
static char path[64];
static char ask[72];
static struct pulse_page page = {.fd = -1, .ask_fd = -1};

static void
page_new(void)
{
    struct err err = {0};

    assert_int_equal(pulse_page_create(&page, path, geteuid(), getegid(), &err), HA_OK);
}

static struct pulse_layout
beat_of(uint64_t beats)
{
    struct pulse_layout beat = {
        .magic = PULSE_PAGE_MAGIC, .version = PULSE_PAGE_VERSION, .size = PULSE_PAGE_SIZE};

    beat.facts.beats = beats;
    beat.facts.replayed_lsn = 1000 * beats;
    return beat;
}

/* `size` bytes, with a sum that is right for them. */
static void
put(const void *bytes, size_t size)
{
    unsigned char copy[PULSE_PAGE_SIZE_MAX] = {0};
    FILE *file = fopen(path, "r+e");
    const uint64_t sum = (memcpy(copy, bytes, size), pulse_sum(copy, size));

    memcpy(copy + offsetof(struct pulse_layout, sum), &sum, sizeof sum);
    assert_non_null(file);
    assert_int_equal(fwrite(copy, 1, size, file), size);
    assert_int_equal(fclose(file), 0);
}

static void
a_beat_is_read_as_it_was_written(void **state)
{
    struct pulse_layout beat = beat_of(3);
    struct pulse seen = {0};

    (void)state;
    page_new();
    assert_false(pulse_page_read(&page, &seen)); /* nobody has written yet */
    (void)snprintf(beat.facts.sync_names, PULSE_NAMES_MAX, "ANY 1 (\"n2\")");
    put(&beat, sizeof beat);
    assert_true(pulse_page_read(&page, &seen));
    assert_memory_equal(&seen, &beat.facts, sizeof seen);
}

static void
half_of_one_beat_and_half_of_the_next_is_none(void **state)
{
    const struct pulse_layout next = beat_of(4);
    struct pulse_layout beat = beat_of(3);
    struct pulse seen = {0};
    FILE *file;

    (void)state;
    page_new();
    put(&beat, sizeof beat);
    assert_true(pulse_page_read(&page, &seen));
    file = fopen(path, "r+e");
    assert_non_null(file);
    assert_int_equal(fwrite(&next, 1, 200, file), 200);
    assert_int_equal(fclose(file), 0);
    assert_false(pulse_page_read(&page, &seen));
    assert_int_equal(seen.beats, 3);
}

static void
the_server_before_is_never_taken_for_this_one(void **state)
{
    const struct pulse_layout beat = beat_of(900);
    struct pulse_page before;
    struct pulse seen = {0};

    (void)state;
    page_new();
    before = page;
    page = PULSE_PAGE_NONE;
    page_new();
    assert_int_equal(pwrite(before.fd, &beat, sizeof beat, 0), sizeof beat);
    assert_false(pulse_page_read(&page, &seen));
    pulse_page_close(&before);
}

static void
a_later_program_may_have_more_to_say_and_an_earlier_one_less(void **state)
{
    unsigned char longer[PULSE_PAGE_SIZE + 64];
    struct pulse_layout beat = beat_of(5);
    struct pulse seen = {0};

    (void)state;
    page_new();
    beat.size = sizeof longer;
    memset(longer, 0xab, sizeof longer);
    memcpy(longer, &beat, sizeof beat);
    put(longer, sizeof longer);
    assert_true(pulse_page_read(&page, &seen));
    assert_int_equal(seen.beats, 5);
    assert_string_equal(seen.lease_file, "");

    beat = beat_of(6);
    (void)snprintf(beat.facts.lease_file, PULSE_PATH_MAX, "/run/lease");
    beat.size = offsetof(struct pulse_layout, facts.lease_file);
    put(&beat, sizeof beat);
    assert_false(pulse_page_read(&page, &seen)); /* the sum is over what the page says it has */
    put(&beat, beat.size);
    assert_true(pulse_page_read(&page, &seen));
    assert_int_equal(seen.beats, 6);
    assert_string_equal(seen.lease_file, "");
}

static void
what_a_superuser_writes_or_cuts_off_does_no_harm(void **state)
{
    struct pulse_layout beat = beat_of(7);
    struct pulse seen = {0};

    (void)state;
    page_new();
    memset(beat.facts.fence_text, 'x', PULSE_TEXT_MAX);
    memset(beat.facts.sender_host, 'x', PULSE_HOST_MAX);
    memset(beat.facts.sync_names, 'x', PULSE_NAMES_MAX);
    memset(beat.facts.lease_file, 'x', PULSE_PATH_MAX);
    put(&beat, sizeof beat);
    assert_true(pulse_page_read(&page, &seen));
    assert_int_equal(strlen(seen.fence_text), PULSE_TEXT_MAX - 1);
    assert_int_equal(strlen(seen.sender_host), PULSE_HOST_MAX - 1);
    assert_int_equal(strlen(seen.sync_names), PULSE_NAMES_MAX - 1);
    assert_int_equal(strlen(seen.lease_file), PULSE_PATH_MAX - 1);

    for (uint32_t size = 0; size < 64; size++) {
        beat.size = size;
        put(&beat, sizeof beat);
        assert_false(pulse_page_read(&page, &seen));
    }
    beat.size = UINT32_MAX - 7;
    put(&beat, sizeof beat);
    assert_false(pulse_page_read(&page, &seen));
    for (off_t cut = 64; cut >= 0; cut -= 16) {
        beat = beat_of(8);
        put(&beat, sizeof beat);
        assert_int_equal(truncate(path, cut), 0);
        assert_false(pulse_page_read(&page, &seen));
    }
    assert_int_equal(seen.beats, 7);
}

static void
another_version_is_neither_read_nor_started(void **state)
{
    struct pulse_layout beat = beat_of(9);
    struct pulse seen = {0};
    struct err err = {0};
    FILE *file;

    (void)state;
    page_new();
    beat.version = PULSE_PAGE_VERSION + 1;
    put(&beat, sizeof beat);
    assert_false(pulse_page_read(&page, &seen));

    file = fopen(path, "we");
    assert_non_null(file);
    (void)fputs("module " PULSE_WRITER_MARK "99 (7.0)", file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(pulse_page_check_writer(path, &err), HA_EVERSION);
    assert_non_null(strstr(err.text, "99 (7.0)"));
}

static void
asking_is_one_byte_in_a_pipe_and_never_blocks(void **state)
{
    char bytes[8];
    int fd;

    (void)state;
    page_new();
    fd = open(ask, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    assert_true(fd >= 0);
    pulse_page_ask(&page, PULSE_ASK_NOW);
    assert_int_equal(read(fd, bytes, sizeof bytes), 1);
    for (int i = 0; i < 100000; i++) {
        pulse_page_ask(&page, PULSE_ASK_NOW); /* the server reads nothing for two hours */
    }
    assert_int_equal(read(fd, bytes, sizeof bytes), sizeof bytes);
    (void)close(fd);
}

static int
setup(void **state)
{
    (void)state;
    if (mkdtemp(dir) == NULL) {
        return -1;
    }
    (void)snprintf(path, sizeof path, "%s/pulse", dir);
    (void)snprintf(ask, sizeof ask, "%s" PULSE_ASK_SUFFIX, path);
    return 0;
}

static int
teardown(void **state)
{
    (void)state;
    pulse_page_close(&page);
    (void)unlink(path);
    (void)unlink(ask);
    return rmdir(dir);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_beat_is_read_as_it_was_written),
        cmocka_unit_test(half_of_one_beat_and_half_of_the_next_is_none),
        cmocka_unit_test(the_server_before_is_never_taken_for_this_one),
        cmocka_unit_test(a_later_program_may_have_more_to_say_and_an_earlier_one_less),
        cmocka_unit_test(what_a_superuser_writes_or_cuts_off_does_no_harm),
        cmocka_unit_test(asking_is_one_byte_in_a_pipe_and_never_blocks),
        cmocka_unit_test(another_version_is_neither_read_nor_started),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
