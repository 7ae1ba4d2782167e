/*
 * Goal:   the fast ways to copy and format a text write what snprintf() writes.
 * Method: both side by side, into buffers of every size, with a guard byte behind.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/path.h"
#include "base/text.h"

#define ROOM 48

static void HA_PRINTF(1, 2) assert_as_printf(const char *fmt, ...)
{
    for (size_t size = 1; size < ROOM; size++) {
        char expected[ROOM];
        char found[ROOM];
        va_list args;

        memset(found, '#', sizeof found);
        va_start(args, fmt);
        (void)vsnprintf(expected, size, fmt, args);
        va_end(args);
        va_start(args, fmt);
        text_vformat(found, size, fmt, args);
        va_end(args);
        assert_string_equal(found, expected);
        assert_int_equal(found[size], '#');
    }
}

static void
a_format_gives_what_printf_gives(void **unused)
{
    (void)unused;
    assert_as_printf("the primary");
    assert_as_printf("%s", "");
    assert_as_printf("%s%s", "10.0.0.1", "%s");
    assert_as_printf("writes wait for %s: %s.", "10.0.0.1", "it is stopped");
    assert_as_printf("%s lags %u bytes", "10.0.0.1", 8192U);
    assert_as_printf("100%%s of %.3s", "members");
}

static void
a_copy_is_cut_off_and_ends_with_nul(void **unused)
{
    char out[6] = "#####";

    (void)unused;
    assert_int_equal(text_copy(out, 4, "abc"), 3);
    assert_memory_equal(out, "abc\0#", 5);
    assert_int_equal(text_copy(out, 4, "wxyz"), 3);
    assert_memory_equal(out, "wxy\0#", 5);
    assert_int_equal(text_copy(out, 1, "a"), 0);
    assert_string_equal(out, "");
}

static void
only_printable_ascii_is_left_of_a_foreign_text(void **unused)
{
    char text[] = "a \033[2J\n\177\303\244~";

    (void)unused;
    text_make_printable(text);
    assert_string_equal(text, "a ?[2J????~");
    assert_false(text_has_control("m\303\244x ~"));
    assert_true(text_has_control("a\tb"));
    assert_true(text_has_control("a\177"));
}

static void
a_path_that_does_not_fit_names_no_file(void **unused)
{
    char path[sizeof PATH_TOO_LONG];
    char below[64];

    (void)unused;
    assert_true(PATH_FORMAT(path, "%s/%s", "/var/lib/postgresql", "old"));
    assert_string_equal(path, "/var/lib/postgresql/old");
    assert_false(PATH_FORMAT(path, "%s/x", "/./././././././././././.")); /* cut off, it is "/" */
    assert_true(PATH_FORMAT(below, "%s/..", path));
    assert_int_equal(access(path, F_OK), -1);
    assert_int_equal(access(below, F_OK), -1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_format_gives_what_printf_gives),
        cmocka_unit_test(a_copy_is_cut_off_and_ends_with_nul),
        cmocka_unit_test(only_printable_ascii_is_left_of_a_foreign_text),
        cmocka_unit_test(a_path_that_does_not_fit_names_no_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
