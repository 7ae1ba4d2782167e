/*
 * Goal:   no crowd gets more than its share of the loop or takes anybody's rank; networks end where
 *         their prefix says; a page is rendered once, and never served after its lease.
 * Method: the pure parts of the HTTP port, with a clock that the test moves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/api/api_cache.h"
#include "agent/net/http/http_crowd.h"
#include "base/system/address.h"
#include "tests/unit/core/core_scenes.h"

#define T0 100000
#define HANDSHAKE_US 500

static uint64_t
use_up(struct http_crowd *crowd, struct http_source *source, uint64_t now)
{
    uint64_t used_us = 0;

    for (; http_crowd_has_time(crowd, HTTP_RANK_STRANGER, now); used_us += HANDSHAKE_US) {
        assert_true(used_us <= HTTP_BURST_US);
        http_crowd_charge(crowd, source, HTTP_RANK_STRANGER, HANDSHAKE_US, now);
    }
    return used_us;
}

static void
a_rank_gets_its_share_and_no_others(void **state)
{
    static struct http_crowd crowd;
    struct http_source *greedy = http_crowd_enter(&crowd, "a", T0);
    uint64_t used_us = 0;

    (void)state;
    for (uint64_t now = T0; now <= T0 + 10000; now++) {
        used_us += use_up(&crowd, greedy, now);
        assert_true(http_crowd_has_time(&crowd, HTTP_RANK_OWN, now));
    }
    assert_int_equal(used_us, 10000 * HTTP_SHARE_US_PER_MS + HTTP_BURST_US);
    struct http_source *rude = http_crowd_enter(&crowd, "b", T0 + 10000);

    assert_true(http_crowd_load(rude, T0 + 10000) < http_crowd_load(greedy, T0 + 10000));
    http_crowd_note_fault(rude, T0 + 10000);
    assert_true(http_crowd_load(rude, T0 + 10000) > http_crowd_load(greedy, T0 + 10000));
    assert_int_equal(http_crowd_load(greedy, T0 + 100000), 0);
}

static void
a_rank_is_earned_in_calm_and_kept_in_a_crowd(void **state)
{
    static struct http_crowd crowd;
    struct http_source *monitor = http_crowd_enter(&crowd, "monitor", T0);
    struct http_source *flood = http_crowd_enter(&crowd, "flood", T0);
    uint64_t now = T0 + HTTP_REGULAR_AFTER_MS;

    (void)state;
    http_crowd_note_request(&crowd, monitor, T0);
    assert_int_equal(http_crowd_rank(monitor, T0), HTTP_RANK_STRANGER);
    http_crowd_note_request(&crowd, monitor, now);
    monitor->n_places--;
    for (unsigned i = 0; i < 2 * HTTP_SOURCES_MAX; i++, now += 10) {
        char address[HTTP_ADDRESS_MAX];

        (void)snprintf(address, sizeof address, "fd00::%x", i);
        http_crowd_enter(&crowd, address, now)->n_places--;
        http_crowd_note_request(&crowd, flood, now);
        (void)use_up(&crowd, flood, now);
    }
    assert_ptr_equal(http_crowd_enter(&crowd, "flood", now), flood);
    assert_int_equal(http_crowd_rank(flood, now), HTTP_RANK_STRANGER);
    assert_int_equal(http_crowd_rank(http_crowd_enter(&crowd, "monitor", now), now),
                     HTTP_RANK_REGULAR);
}

static void
a_network_ends_at_its_prefix(void **state)
{
    static const char NETWORKS[] = "172.16.0.0/12,fd00::/9,192.0.2.7/32";
    static const char *const INSIDE[] = {"172.16.0.0", "172.31.255.255", "fd7f::1", "192.0.2.7"};
    static const char *const OUTSIDE[] = {
        "172.15.255.255", "172.32.0.0", "fd80::", "192.0.2.6", "253.0.0.0", "ac10::", "?"};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(INSIDE); i++) {
        assert_true(address_is_within(INSIDE[i], NETWORKS));
    }
    for (size_t i = 0; i < HA_COUNT_OF(OUTSIDE); i++) {
        assert_false(address_is_within(OUTSIDE[i], NETWORKS));
    }
    assert_true(address_is_within("192.0.2.6", "0.0.0.0/0"));
}

static void
a_page_lasts_for_one_step_and_no_longer_than_the_lease(void **state)
{
    static struct core core;
    const struct http_request request = {.target = "/primary", .path = "/primary", .query = ""};
    struct api_cache cache = {0};
    struct api_view view = {.core = &core};

    (void)state;
    scene_healthy(&core, 0);
    view.now = mono_add(core.lease.deadline, -1);
    for (uint64_t step = 1; step <= 2; step++) {
        api_cache_expire(&cache);
        assert_int_equal(api_cache_get(&cache, &view, &request)->status, 200);
        assert_int_equal(api_cache_get(&cache, &view, &request)->status, 200);
        assert_int_equal(cache.n_rendered, step);
    }
    view.now = core.lease.deadline;
    assert_int_equal(api_cache_get(&cache, &view, &request)->status, 503);
    api_cache_free(&cache);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rank_gets_its_share_and_no_others),
        cmocka_unit_test(a_rank_is_earned_in_calm_and_kept_in_a_crowd),
        cmocka_unit_test(a_network_ends_at_its_prefix),
        cmocka_unit_test(a_page_lasts_for_one_step_and_no_longer_than_the_lease),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
