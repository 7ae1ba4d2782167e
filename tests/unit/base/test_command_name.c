/*
 * Goal:   our own messages get the name of the reader's command, and a user's text never changes.
 * Method: literals and formats are named, and values that look like advice are formatted in.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/command_name.h"
#include "base/err.h"
#include "base/quote.h"

static void
commands_get_the_name(void **unused)
{
    (void)unused;
    command_name_set("hawser");
    assert_string_equal(
        named_text("hactl: run `hactl resume`, deploy/hawser logs or hactl --help? hactl: no"),
        "hawser: run `hawser resume`, hawser logs or hawser --help? hawser: no");
    command_name_set("./demo hactl");
    assert_string_equal(named_text("hactl: hactl resume or deploy/hawser logs"),
                        "hactl: ./demo hactl resume or deploy/hawser logs");
    command_name_set(NULL);
    assert_string_equal(named_text("hactl: hactl resume"), "hactl: hactl resume");
}

static void
other_words_stay(void **unused)
{
    static const char TEXT[] = "/usr/bin/hactl status, myhactl x, hactl 0.5.0, use the hactl from "
                               "the image, deploy/hawser.env is hact";

    (void)unused;
    command_name_set("hawser");
    assert_string_equal(named_text(TEXT), TEXT);
}

static void
a_value_stays_as_it_is(void **unused)
{
    struct err err = {0};

    (void)unused;
    command_name_set("hawser");
    (void)err_set(&err, HA_EINVAL, "no table %s; run hactl %s", "hactl app load", "status");
    assert_string_equal(err.text, "no table hactl app load; run hawser status");
    (void)err_prefix(&err, "%s", "hactl: deploy/hawser logs");
    assert_string_equal(err.text,
                        "hactl: deploy/hawser logs: no table hactl app load; run hawser status");
}

static void
the_name_stays_text_in_a_format_and_in_sql(void **unused)
{
    char text[100];

    (void)unused;
    command_name_set("'/100%s/hawser'");
    named_snprintf(text, sizeof text, "%shactl reinit %d", "run: ", 2);
    assert_string_equal(text, "run: '/100%s/hawser' reinit 2");
    assert_string_equal(named_text("SELECT 'hactl log'"), "SELECT ''/100%s/hawser' log'");
    assert_string_equal(named_sql("SELECT 'hactl log'"), "SELECT '''/100%s/hawser'' log'");
}

static void
a_repeated_message_needs_no_more_memory(void **unused)
{
    (void)unused;
    command_name_set("hawser");
    const char *first = named_text("run hactl status");

    for (int i = 0; i < 100000; i++) {
        assert_ptr_equal(named_text("run hactl status"), first);
    }
    assert_string_equal(named_text("run hactl log"), "run hawser log");
    assert_string_equal(first, "run hawser status");
}

static void
a_users_text_is_one_word_of_a_command(void **unused)
{
    char too_long[QUOTED_MAX] = "";

    (void)unused;
    assert_string_equal(quote_shell("shop_2.a-b").text, "shop_2.a-b");
    assert_string_equal(quote_shell("").text, "''");
    assert_string_equal(quote_shell("$(touch x) *").text, "'$(touch x) *'");
    assert_string_equal(quote_shell("it's").text, "'it'\\''s'");
    assert_string_equal(quote_identifier("a \"b\"").text, "\"a \"\"b\"\"\"");
    memset(too_long, '\'', sizeof too_long - 1);
    assert_string_equal(quote_shell(too_long).text, "...");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_get_the_name),
        cmocka_unit_test(other_words_stay),
        cmocka_unit_test(a_value_stays_as_it_is),
        cmocka_unit_test(the_name_stays_text_in_a_format_and_in_sql),
        cmocka_unit_test(a_repeated_message_needs_no_more_memory),
        cmocka_unit_test(a_users_text_is_one_word_of_a_command),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
