/*
 * Goal:   a polling pauses while it has time, and ends without a pause at the deadline that counts.
 * Method: deadlines in the past and far in the future. A pause of an hour would stop the test.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/hactl/common/polling.h"

#define HOUR_MS 3600000

static void
it_pauses_until_the_time_of_the_change_is_over(void **state)
{
    const int64_t begun_ms = client_now_ms();
    struct change ch = {.until_ms = begun_ms + HOUR_MS};
    struct polling polling = {.change = &ch, .every_ms = 20};

    (void)state;
    assert_true(polling_again(&polling));
    assert_true(client_now_ms() - begun_ms >= 20);
    ch.until_ms = begun_ms;
    polling.every_ms = HOUR_MS;
    assert_false(polling_again(&polling));
}

static void
its_own_deadline_replaces_that_of_the_change(void **state)
{
    const int64_t now_ms = client_now_ms();
    const struct change over = {.until_ms = now_ms};
    const struct change running = {.until_ms = now_ms + HOUR_MS};

    (void)state;
    assert_true(polling_has_time(&(struct polling){.change = &over, .until_ms = now_ms + HOUR_MS}));
    assert_false(polling_has_time(&(struct polling){.change = &running, .until_ms = now_ms}));
}

static void
only_a_given_timeout_ends_an_open_ended_one(void **state)
{
    static struct context context;
    const struct change ch = {.context = &context, .until_ms = client_now_ms()};
    const struct polling polling = {.change = &ch, .is_open_ended = true};

    (void)state;
    assert_true(polling_has_time(&polling));
    context.options.timeout_ms = 1000;
    assert_false(polling_has_time(&polling));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_pauses_until_the_time_of_the_change_is_over),
        cmocka_unit_test(its_own_deadline_replaces_that_of_the_change),
        cmocka_unit_test(only_a_given_timeout_ends_an_open_ended_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
