/*
 * Goal:   a dump gives the same SQL however it was saved, or a cause if it is not text.
 * Method: small dumps in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/hactl/app/unpack.h"

#define UNPACK(dump) unpack(dump, sizeof(dump) - 1)

/* The SQL, or the error. */
static const char *
unpack(const char *dump, size_t len)
{
    static char sql[64];
    static struct err err;
    const int fd = memfd_create("dump", MFD_CLOEXEC);
    struct unpack u;

    err = (struct err){0};
    assert_int_equal(pwrite(fd, dump, len, 0), len);
    unpack_begin(&u, fd, "false", &err);
    sql[fread(sql, 1, sizeof sql - 1, u.sql)] = '\0';
    unpack_end(&u, &err);
    return err.code == HA_OK ? sql : err.text;
}

static void
a_byte_order_mark_and_crlf_change_nothing(void **state)
{
    (void)state;
    assert_string_equal(UNPACK("--\n-- dump\n"), "--\n-- dump\n");
    assert_string_equal(UNPACK("\357\273\277--\n-- dump\n"), "--\n-- dump\n");
    assert_string_equal(UNPACK("\357\273\277--\r\n-- dump\r\n"), "--\n-- dump\n");
    assert_non_null(strstr(UNPACK("\357\273\277"), "is empty"));
}

static void
utf_16_is_refused_with_or_without_a_mark(void **state)
{
    (void)state;
    assert_non_null(strstr(UNPACK("\377\376-\0-\0\r\0\n\0"), "line 1: UTF-16"));
    assert_non_null(strstr(UNPACK("\376\377\0-\0-\0\n"), "line 1: UTF-16"));
    assert_non_null(strstr(UNPACK("-\0-\0\n\0"), "pg_dump --file"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_byte_order_mark_and_crlf_change_nothing),
        cmocka_unit_test(utf_16_is_refused_with_or_without_a_mark),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
