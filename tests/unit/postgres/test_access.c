/*
 * Goal:   an operator's lines keep their numbers and cannot hide what Hawser refuses; the lines
 *         for HA_CLIENT_NETWORKS reject exactly the addresses outside; declarations are read right.
 * Method: tables of texts, and a sweep over addresses. PostgreSQL's part is in
 *         tests/cluster/settings.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/access/access_lines.h"
#include "agent/postgres/access/access_outside.h"
#include "agent/postgres/catalog/catalog_entry.h"

#define KEY "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="

static void
lines_keep_their_numbers_or_are_refused_with_them(void **state)
{
    static const struct {
        enum access_kind kind;
        unsigned major;
        const char *text;
        const char *outcome; /* the lines, or the beginning of the error */
    } rows[] = {
        {ACCESS_HBA, 15, "# a\n\n", ""},
        {ACCESS_HBA, 15, "# a\r\nlocal a b peer# c\r\n", "\nlocal a b peer\n"},
        {ACCESS_HBA,
         13,
         "local a \\\nb peer\nlocal c d peer",
         "local a b peer\n\nlocal c d peer\n"},
        {ACCESS_HBA, 15, "local \"a#\"\"b\" \"@c\" peer", "local \"a#\"\"b\" \"@c\" peer\n"},
        {ACCESS_HBA, 15, "local trust a, trust peer", "local trust a, trust peer\n"},
        {ACCESS_HBA, 15, "local a b trust # without password", "local a b trust \n"},
        {ACCESS_HBA, 15, "\nlocal a b \"trust\"", "line 2: the method trust"},
        {ACCESS_HBA, 15, "local a b tr\\\nust", "line 1: the method trust"},
        {ACCESS_HBA, 15, "local \"# without password\" b trust", "line 1: the method trust"},
        {ACCESS_HBA, 15, "local a,\"\", b trust", "line 1: a name is empty"},
        {ACCESS_HBA, 15, "local a b\rtrust", "line 1: the line contains a control"},
        {ACCESS_HBA, 15, "local a b\\# c\ntrust", "line 1: the line ends with an extra"},
        {ACCESS_HBA, 16, "a \\\nb\n\"include_dir\" x", "line 3: including another file"},
        {ACCESS_HBA, 15, "local a,@b c peer", "line 1: including another file"},
        {ACCESS_HBA, 15, "h a b c radius radiusservers=\"::1, cafe\"", "line 1: PostgreSQL would"},
        {ACCESS_IDENT, 15, "m /^a(.*) \\1", "m /^a(.*) \\1\n"},
        {ACCESS_IDENT, 14, "m /^a(.*) \\1", "line 1: checking this line needs PostgreSQL 15"},
        {ACCESS_IDENT, 14, "m a,b c", "line 1: checking this line needs PostgreSQL 15"},
        {ACCESS_IDENT, 14, "m a", "line 1: the line must have three fields"},
        {ACCESS_IDENT, 15, "\"haw\"ser a b", "line 1: the map name hawser"},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        struct pg_text out = {0};
        struct err err = {0};

        if (access_lines_read(rows[i].kind, rows[i].text, rows[i].major, &out, &err) == HA_OK) {
            assert_string_equal(out.len > 0 ? out.data : "", rows[i].outcome);
        } else {
            assert_int_equal(strncmp(rows[i].outcome, "line ", 5), 0);
            err.text[strlen(rows[i].outcome)] = '\0';
            assert_string_equal(err.text, rows[i].outcome);
        }
        pg_text_free(&out);
    }
}

static void
long_texts_are_refused(void **state)
{
    static char text[ACCESS_TEXT_MAX + 2];
    struct pg_text out = {0};
    struct err err = {0};

    (void)state;
    memset(text, 'a', 4096);
    assert_int_equal(access_lines_read(ACCESS_HBA, text, 15, &out, &err), HA_EINVAL);
    assert_non_null(strstr(err.text, "line 1: too long"));
    memset(text, '\n', sizeof text - 1);
    assert_int_equal(access_lines_read(ACCESS_HBA, text, 15, &out, &err), HA_EINVAL);
}

static bool
is_rejected(const char *lines, uint32_t address)
{
    for (; *lines != '\0'; lines = strchr(lines, '\n') + 1) {
        char text[64];
        char bits[4];
        struct in_addr network;

        assert_int_equal(sscanf(lines, "host all,replication all %63[^/]/%3s reject", text, bits),
                         2);
        if (inet_pton(AF_INET, text, &network) == 1 &&
            (uint64_t)(ntohl(network.s_addr) ^ address) >> (32 - strtoul(bits, NULL, 10)) == 0) {
            return true;
        }
    }
    return false;
}

static void
exactly_the_addresses_outside_are_rejected(void **state)
{
    struct pg_text out = {0};

    (void)state;
    access_outside_reject("10.0.1.0/24, 10.0.1.7,10.0.2.9,10.0.3.77/26,8000::/1,4000::/2", &out);
    for (uint32_t low = 0; low < 0x500; low++) {
        const bool is_inside = low >> 8 == 1 || low == 0x209 || (low >= 0x340 && low < 0x380);

        assert_int_equal(is_rejected(out.data, 0x0a000000 + low), !is_inside);
    }
    assert_true(is_rejected(out.data, 0) && is_rejected(out.data, UINT32_MAX));
    assert_string_equal(strchr(out.data, ':'), "::/2 reject\n");
    pg_text_free(&out);
    access_outside_reject("0.0.0.0/0", &out);
    assert_string_equal(out.data, "host all,replication all ::/0 reject\n");
    pg_text_free(&out);
}

static int
read_role(const char *value, struct catalog_entry *out)
{
    const struct document_entry entry = {DOCUMENT_ROLE, DOCUMENT_SCOPE_ALL, "app", value};
    struct err err = {0};

    return catalog_entry_read(&entry, (struct catalog_own_roles){"su", "rep"}, out, &err);
}

static void
options_are_unquoted_and_only_whole_verifiers_pass(void **state)
{
    static const char *const wrong[] = {
        "member_of=\"a",
        "member_of=",
        "member_of=su",
        "nonologin",
        "login=on",
        "connection_limit=-2",
        "verifier=SCRAM-SHA-256$4096:c2FsdA==$" KEY,
        "verifier=SCRAM-SHA-256$4096:c2FsdA=$" KEY ":" KEY,
        "verifier=SCRAM-SHA-256$4096:c2=sdA==$" KEY ":" KEY,
        "verifier=SCRAM-SHA-256$4096:c2FsdA==$" KEY ":AAA=",
        "verifier=SCRAM-SHA-256$4096:c2FsdA==$" KEY ":" KEY "x",
        "verifier=SCRAM-SHA-256$4096:c2FsdA==$" KEY ":" KEY " password_file=a",
    };
    struct catalog_entry entry;

    (void)state;
    assert_int_equal(read_role(" noinherit member_of=\"a \"\"b\"  member_of=c", &entry), HA_OK);
    assert_string_equal(catalog_entry_get(&entry, CATALOG_INHERIT, 0), "noinherit");
    assert_string_equal(catalog_entry_get(&entry, CATALOG_MEMBER_OF, 0), "a \"b");
    assert_string_equal(catalog_entry_get(&entry, CATALOG_MEMBER_OF, 1), "c");
    assert_null(catalog_entry_get(&entry, CATALOG_MEMBER_OF, 2));
    assert_int_equal(read_role("verifier=SCRAM-SHA-256$4096:c2FsdA==$" KEY ":" KEY, &entry), HA_OK);
    for (size_t i = 0; i < HA_COUNT_OF(wrong); i++) {
        assert_int_equal(read_role(wrong[i], &entry), HA_EINVAL);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_keep_their_numbers_or_are_refused_with_them),
        cmocka_unit_test(long_texts_are_refused),
        cmocka_unit_test(exactly_the_addresses_outside_are_rejected),
        cmocka_unit_test(options_are_unquoted_and_only_whole_verifiers_pass),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
