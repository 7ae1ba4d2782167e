/*
 * Goal:   a pinned setting holds through every deployment, the deployed one holds again afterwards,
 *         and neither moves the primary.
 * Method: real cores on virtual time (tests/lib/corelab.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "store/state/pins.h"
#include "tests/lib/corelab.h"

static struct lab lab;

static const struct declaration *
in_force(void)
{
    return &lab.nodes[1].core.state.declaration;
}

static void
begin(void)
{
    lab_init(&lab, 3, 0, FAILOVER_AUTO);
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
}

static void
give_pins(struct pins pins, bool is_known)
{
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.pins = pins;
        lab.nodes[i].config.has_pins = is_known;
        agent_give_tags(&lab.nodes[i]);
    }
}

static void
pin(struct pins pins, bool is_known)
{
    give_pins(pins, is_known);
    lab_run(&lab, 5000);
}

/* A quarter of the new length may be more than is left of the lease in hand. */
static void
the_lease_is_not_lost_to_a_change_of_its_length(void **unused)
{
    static const uint32_t LENGTHS[] = {20000, HA_LEASE_MS_MIN, HA_LEASE_MS_MAX, HA_LEASE_MS_MIN};

    (void)unused;
    begin();
    const struct core *holder = &lab.nodes[0].core;
    const uint64_t reign = holder->state.reign;

    for (size_t i = 0; i < sizeof LENGTHS / sizeof LENGTHS[0]; i++) {
        give_pins((struct pins){.mask = PIN_BIT(PIN_LEASE), .lease_ms = LENGTHS[i]}, true);
        for (unsigned ms = 0; ms < HA_LEASE_MS_MAX + 5000; ms += 10) {
            lab_run(&lab, 10);
            if (!core_has_lease(holder)) {
                fail_msg("no lease %u ms after the change to %u", ms, LENGTHS[i]);
            }
            assert_int_equal(holder->state.reign, reign);
        }
        assert_int_equal(in_force()->lease_ms, LENGTHS[i]);
    }
    assert_int_equal(lab.violations, 0);
}

static void
a_pin_outlives_a_deployment_whose_value_holds_afterwards(void **unused)
{
    (void)unused;
    begin();
    pin((struct pins){.mask = PIN_BIT(PIN_LEASE), .lease_ms = 4000}, true);
    lab_power_off(&lab, 2);
    lab.nodes[2].config.declaration.lease_ms = 3000;
    lab.nodes[2].config.declaration.max_lag = 7000000;
    lab_power_on(&lab, 2);
    for (unsigned ms = 0; ms < 10000; ms++) {
        assert_int_equal(in_force()->lease_ms, 4000);
        lab_run(&lab, 1);
    }
    assert_int_equal(in_force()->max_lag, 7000000);
    lab_request_declare(
        &lab, 0, 1); /* the job knows no settings, and must not take the pin for one */
    assert_true(lab_run_until_healthy(&lab, 1, 20000));
    pin((struct pins){0}, false);
    assert_int_equal(in_force()->lease_ms, 4000);
    pin((struct pins){0}, true);
    assert_int_equal(in_force()->lease_ms, 3000);
    assert_int_equal(lab.violations, 0);
}

static void
a_pin_does_not_bring_a_former_primary_back(void **unused)
{
    (void)unused;
    begin();
    lab_power_off(&lab, 0);
    lab_run(&lab, 10000);
    const int successor = lab_primary(&lab);

    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, successor, 30000));
    pin((struct pins){.mask = PIN_BIT(PIN_SYNC), .sync = SYNC_QUORUM}, true);
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), successor);
    assert_int_equal(lab.nodes[1].core.state.sync_count, 1);
    assert_int_equal(lab.violations, 0);
}

static void
a_pinned_count_that_the_members_cannot_give_yields_to_the_deployed_one(void **unused)
{
    (void)unused;
    begin();
    pin((struct pins){.mask = PIN_BIT(PIN_SYNC) | PIN_BIT(PIN_SYNC_COUNT) | PIN_BIT(PIN_MAX_LAG),
                      .sync = SYNC_STRICT,
                      .sync_count = 3,
                      .max_lag = 5},
        true);
    assert_int_equal(in_force()->sync, SYNC_OFF);
    assert_int_equal(in_force()->max_lag, 5);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
manual_failover_keeps_the_primary_that_an_automatic_one_has_left(void **unused)
{
    (void)unused;
    begin();
    lab_power_off(&lab, 0);
    lab_run(&lab, 10000);
    const int successor = lab_primary(&lab);

    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, successor, 60000));
    const uint64_t reign = lab.nodes[0].core.state.reign;

    pin((struct pins){.mask = PIN_BIT(PIN_FAILOVER), .failover = FAILOVER_DECLARED}, true);
    lab_run(&lab, 30000);
    assert_int_equal(in_force()->failover, FAILOVER_DECLARED);
    assert_string_equal(in_force()->primary, lab.nodes[successor].address);
    assert_int_equal(lab.nodes[0].core.state.reign, reign);
    lab_request_declare(&lab, 0, 0);
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    assert_int_equal(lab.violations, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_lease_is_not_lost_to_a_change_of_its_length),
        cmocka_unit_test(a_pin_outlives_a_deployment_whose_value_holds_afterwards),
        cmocka_unit_test(a_pin_does_not_bring_a_former_primary_back),
        cmocka_unit_test(manual_failover_keeps_the_primary_that_an_automatic_one_has_left),
        cmocka_unit_test(a_pinned_count_that_the_members_cannot_give_yields_to_the_deployed_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
