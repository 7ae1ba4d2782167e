/*
 * Goal:   every supported libcurl gives the parts and the encoding that url.h promises.
 * Method: tables. tests/unit/net/test_http_parser.c has the table of queries.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/require.h"
#include "base/system/url.h"

static void
the_parts_stay_as_they_are_written(void **state)
{
    struct url url;

    (void)state;
    assert_true(url_parse("ntfy+https://m%40e:p%2F@[fd00::1]:81/a/../%62?c=%64+e#f", &url));
    assert_string_equal(url.scheme, "ntfy+https");
    assert_string_equal(url.user, "m%40e");
    assert_string_equal(url.password, "p%2F");
    assert_string_equal(url.host, "[fd00::1]");
    assert_string_equal(url.port, "81");
    assert_string_equal(url.path, "/a/../%62");
    assert_string_equal(url.query, "c=%64+e");
    assert_true(url_parse("http://my_host", &url));
    assert_string_equal(url.user, "");
    assert_string_equal(url.port, "");
    assert_string_equal(url.path, "/");
    assert_string_equal(url.query, "");
}

static void
a_url_needs_a_scheme_and_a_host(void **state)
{
    static const char *const WRONG[] = {"",
                                        "a/b",
                                        "https://",
                                        "https:/a",
                                        "https:///a",
                                        "https://?a",
                                        "HTTPS://a",
                                        "file:///a",
                                        "https://a:b/",
                                        "https://a:65536/",
                                        "https://a/b c",
                                        "https://a/b\n",
                                        "https://a/\303\244"};
    char too_long[2 * URL_MAX];
    struct url url;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(WRONG); i++) {
        if (url_parse(WRONG[i], &url)) {
            fail_msg("%s", WRONG[i]);
        }
    }
    (void)snprintf(too_long, sizeof too_long, "https://a/%0*d", URL_MAX - 1, 0);
    assert_false(url_parse(too_long, &url));
}

static void
decoding_undoes_encoding(void **state)
{
    char *text = url_encode("aZ9-._~ +/%\303\244 rest", 13);
    char *empty = url_encode("rest", 0);
    char odd[] = "%z%00%4";

    (void)state;
    assert_string_equal(text, "aZ9-._~%20%2B%2F%25%C3%A4");
    assert_int_equal(url_decode(text), 13);
    assert_string_equal(text, "aZ9-._~ +/%\303\244");
    assert_string_equal(empty, "");
    assert_int_equal(url_decode(empty), 0);
    assert_int_equal(url_decode(odd), 5);
    assert_memory_equal(odd, "%z\0%4", 6);
    free(text);
    free(empty);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_parts_stay_as_they_are_written),
        cmocka_unit_test(a_url_needs_a_scheme_and_a_host),
        cmocka_unit_test(decoding_undoes_encoding),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
