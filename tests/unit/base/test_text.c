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

#include <cmocka.h>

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

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_format_gives_what_printf_gives),
        cmocka_unit_test(a_copy_is_cut_off_and_ends_with_nul),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
