/*
 * Goal:   a Raft leader is missed after half a lease, within bounds.
 * Method: the shortest lease, the longest, and those around each bound.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/require.h"
#include "raft/election.h"
#include "store/state/state.h"

static void
timeout_is_half_a_lease_within_bounds(void **unused)
{
    static const struct {
        unsigned lease_ms;
        unsigned timeout_ms;
    } rows[] = {{HA_LEASE_MS_MIN, 300},
                {600, 300},
                {602, 301},
                {1998, 999},
                {HA_LEASE_MS_DEFAULT, 1000},
                {2002, 1000},
                {HA_LEASE_MS_MAX, 1000}};

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        assert_int_equal(election_timeout_ms(rows[i].lease_ms), rows[i].timeout_ms);
        assert_in_range(election_heartbeat_ms(rows[i].lease_ms), 50, rows[i].timeout_ms / 6);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(timeout_is_half_a_lease_within_bounds),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
