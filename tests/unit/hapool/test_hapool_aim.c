/*
 * Goal:   PgBouncer leads writers to an opened primary or lets them wait, and no hold outlasts its
 *         deadline; readers go to standbys that are fit.
 * Method: facts one after the other, with a clock that the test sets.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/hapool/pgbouncer/aim.h"

enum { N1 = 1, N2 = 2, N3 = 4 };

static const struct hapool_config config = {
    .nodes = {"10.0.0.1", "10.0.0.2", "fd00:0::3"}, .n_nodes = 3, .wait_ms = 500, .can_hold = true};
static const struct hapool_fact healthy = {
    .reign = 1, .primary = "10.0.0.1", .is_opened = true, .is_standby = {false, true, true}};

static void
writers_wait_until_the_successor_has_opened(void **state)
{
    struct aims aims = {0};
    struct hapool_fact next = {.reign = 2, .primary = "10.0.0.2"};
    const struct aim *writes = &aims.of[AIM_WRITE];

    (void)state;
    aim_update(&aims, &config, &healthy, 1000);
    aim_update(&aims, &config, &next, 2000);
    assert_true(writes->is_paused);
    assert_int_equal(writes->hosts | writes->gone, 0);
    assert_false(aims.of[AIM_READ].is_paused);
    next.is_opened = true;
    aim_update(&aims, &config, &next, 3000);
    assert_false(writes->is_paused);
    assert_int_equal(writes->hosts, N2);
    assert_int_equal(writes->gone & (N1 | N2), N1);
    assert_int_equal(aims.of[AIM_READ].hosts, N3);
    assert_int_equal(aims.of[AIM_READ].gone, 0);
}

static void
a_hold_ends_at_its_deadline_when_everybody_is_silent(void **state)
{
    const struct hapool_fact silence = {.hold_id = 9, .hold_until = 5000};
    struct aims aims = {0};
    const struct aim *writes = &aims.of[AIM_WRITE];

    (void)state;
    aim_update(&aims, &config, &healthy, 1000);
    aim_update(&aims, &config, &silence, 2000);
    aim_update(&aims, &config, &silence, 4999);
    assert_true(writes->is_paused);
    assert_false(aims.of[AIM_READ].is_paused);
    aim_update(&aims, &config, &silence, 5000);
    assert_false(writes->is_paused);
    assert_int_equal(writes->hosts, N1);
    assert_int_equal(writes->wait_ms, 3500);
    aim_update(&aims, &config, &silence, 5500);
    assert_int_equal(writes->wait_ms, 500);
}

static void
readers_finish_on_a_drained_standby_and_not_on_an_unheard_one(void **state)
{
    struct hapool_fact fact = healthy;
    struct aims aims = {0};
    const struct aim *reads = &aims.of[AIM_READ];

    (void)state;
    fact.drain_id[1] = 7;
    aim_update(&aims, &config, &fact, 1000);
    assert_int_equal(reads->hosts, N3);
    assert_int_equal(reads->gone, 0);
    fact.is_unheard[0] = fact.is_unheard[2] = true;
    aim_update(&aims, &config, &fact, 2000);
    assert_int_equal(reads->hosts, N1);
    assert_int_equal(reads->gone, N3);
    assert_false(reads->is_paused);
    aim_update(&aims, &config, &healthy, 3000);
    assert_int_equal(reads->hosts, N2 | N3);
}

static void
readers_without_a_standby_are_held_with_the_writers(void **state)
{
    struct hapool_fact fact = healthy;
    struct aims aims = {0};
    const struct aim *reads = &aims.of[AIM_READ];

    (void)state;
    fact.is_away[1] = true;
    aim_update(&aims, &config, &fact, 1000);
    assert_int_equal(reads->hosts, aim_node(&config, "fd00::3"));
    fact.is_harmful[2] = true;
    fact.hold_id = 1;
    fact.hold_until = 9000;
    aim_update(&aims, &config, &fact, 2000);
    assert_int_equal(reads->hosts, N1);
    assert_int_equal(reads->gone, N2 | N3);
    assert_true(reads->is_paused);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writers_wait_until_the_successor_has_opened),
        cmocka_unit_test(a_hold_ends_at_its_deadline_when_everybody_is_silent),
        cmocka_unit_test(readers_finish_on_a_drained_standby_and_not_on_an_unheard_one),
        cmocka_unit_test(readers_without_a_standby_are_held_with_the_writers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
