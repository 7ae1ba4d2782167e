/*
 * Goal:   an sftp:// address and a pinned host key are read whole, or refused.
 * Method: tables; the pin is the SHA-256 of an empty text, in both spellings.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/system/sftp.h"

#define HEX "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define SHOWN "SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU"
#define OTHER "00000000000000000000000000000000000000000000000000000000000000AB"

static void
an_address_has_user_host_port_and_path(void **state)
{
    static const char *const WRONG[] = {"/path",
                                        "sftp://",
                                        "sftp://nas/p",
                                        "sftp://@nas/p",
                                        "sftp://u@/p",
                                        "sftp://u@nas",
                                        "sftp://u:secret@nas/p",
                                        "sftp://u@nas:/p",
                                        "sftp://u@nas:0/p",
                                        "sftp://u@nas:65536/p",
                                        "sftp://u@nas:4294967318/p",
                                        "sftp://u@nas:p",
                                        "sftp://u@-nas/p",
                                        "sftp://u@n;s/p",
                                        "sftp://u@nas/p?q",
                                        "sftp://u@nas/p#q",
                                        "sftp:///u@nas/p",
                                        "sftp://u@[fd00::1]/p",
                                        "sftp://" HEX "@nas/p"};
    struct sftp_place place;

    (void)state;
    assert_true(sftp_parse("sftp://u1-sub1@nas.example.com:23/files/a", &place));
    assert_string_equal(place.user, "u1-sub1");
    assert_string_equal(place.host, "nas.example.com");
    assert_int_equal(place.port, 23);
    assert_string_equal(place.path, "/files/a");
    assert_true(sftp_parse("sftp://u@192.0.2.1/a", &place));
    assert_int_equal(place.port, 22);
    assert_true(sftp_parse("sftp://U_1@Nas_2:022/a/../b", &place));
    assert_string_equal(place.host, "Nas_2");
    assert_string_equal(place.path, "/a/../b");
    for (size_t i = 0; i < HA_COUNT_OF(WRONG); i++) {
        assert_false(sftp_parse(WRONG[i], &place));
    }
}

static void
a_host_has_exactly_one_pin(void **state)
{
    static const char *const RIGHT[] = {
        HEX, SHOWN, "nas=" SHOWN, OTHER ",nas=" HEX, "nas=" HEX "," OTHER, SHOWN ",nas2=" OTHER};
    static const char *const WRONG[] = {NULL,
                                        "",
                                        ",",
                                        "none",
                                        "SHA256:",
                                        HEX "0",
                                        SHOWN "A",
                                        "nas=",
                                        "na=" HEX,
                                        HEX "," OTHER,
                                        HEX ",nas2=0",
                                        "da39a3ee5e6b4b0d3255bfef95601890afd80709"};
    char pin[SFTP_PIN_MAX];

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(RIGHT); i++) {
        assert_int_equal(sftp_find_pin(RIGHT[i], "nas", pin, NULL), HA_OK);
        assert_string_equal(pin, HEX);
    }
    for (size_t i = 0; i < HA_COUNT_OF(WRONG); i++) {
        assert_int_equal(sftp_find_pin(WRONG[i], "nas", pin, NULL), HA_EINVAL);
    }
    assert_int_equal(sftp_find_pin(OTHER, "nas", pin, NULL), HA_OK);
    assert_string_equal(pin + 60, "00ab");
    assert_true(sftp_show_pin(HEX "] and", pin));
    assert_string_equal(pin, SHOWN);
    assert_false(sftp_show_pin("e3b0]", pin));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_has_user_host_port_and_path),
        cmocka_unit_test(a_host_has_exactly_one_pin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
