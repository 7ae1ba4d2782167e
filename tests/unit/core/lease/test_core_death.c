/*
 * Goal:   a killed agent costs a promotion and no lease, but only once its server is gone.
 * Method: real cores on virtual time (tests/lib/corelab.h); the guardian is the simulator's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

#define SOON_MS 500 /* a quarter of the lease, and less than a status stays fresh */

static struct lab lab;

static void
begin(uint8_t failover, uint8_t sync)
{
    lab_init(&lab, 3, 0, failover);
    lab.sim->has_guardian = true;
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
a_successor_serves_long_before_the_lease_ends(void **state)
{
    static const uint8_t SYNCS[] = {SYNC_OFF, SYNC_ON};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(SYNCS); i++) {
        begin(FAILOVER_AUTO, SYNCS[i]);
        agent_die(&lab.nodes[0], false);
        lab_run(&lab, 50);
        assert_false(peer_is_fresh(&lab.nodes[1].core,
                                   core_peer(&lab.nodes[1].core, lab.nodes[0].core.durable.id)));
        lab_run(&lab, SOON_MS - 50);
        assert_true(lab_primary(&lab) > 0);
        assert_int_equal(lab.violations, 0);
    }
}

static void
while_a_process_is_left_the_lease_is_waited_for(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_OFF);
    lab.nodes[0].is_kill_stuck = true;
    agent_die(&lab.nodes[0], false);
    lab_run(&lab, 2 * SOON_MS);
    assert_true(postgres_is_live(&lab.nodes[0]));
    assert_int_equal(lab.nodes[1].core.state.reign, 1);
    lab_run(&lab, 4000);
    assert_true(lab_primary(&lab) > 0);
    assert_int_equal(lab.violations, 0);
}

/* The simulator replays the certificate two seconds after the death. */
static void
the_declared_primary_comes_back_to_its_reign(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    agent_die(&lab.nodes[0], false);
    lab_run(&lab, 100);
    assert_true(lab.nodes[1].core.promise.is_dead);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, 1800));
    for (unsigned ms = 0; ms < 3000; ms += 10) {
        lab_run(&lab, 10);
        assert_false(lab.nodes[1].core.promise.is_dead);
    }
    assert_int_equal(lab.nodes[1].core.state.reign, 1);
    assert_int_equal(lab.violations, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_successor_serves_long_before_the_lease_ends),
        cmocka_unit_test(while_a_process_is_left_the_lease_is_waited_for),
        cmocka_unit_test(the_declared_primary_comes_back_to_its_reign),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
