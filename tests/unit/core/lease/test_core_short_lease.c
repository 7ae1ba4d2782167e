/*
 * Goal:   with a short lease, a silent machine is replaced soon, and a slow one is given time.
 * Method: real cores on virtual time (tests/lib/corelab.h), with a lease of 2 s.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/findings.h"
#include "tests/lib/corelab.h"

#define SHORT_MS 500

static struct lab lab;

static void
begin(unsigned n, uint8_t failover)
{
    lab_init(&lab, n, 0, failover);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.short_lease_ms = SHORT_MS;
        lab.nodes[i].config.lapse_ms = 20000;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static uint32_t
lease_ms(void)
{
    return lab.nodes[0].core.lease.length_ms;
}

static const char *
warning_of_primary(void)
{
    struct picture picture;
    const struct core *core = &lab.nodes[lab_primary(&lab)].core;
    const char *code = "none";
    const struct api_view view = {.core = core, .now = core->now, .wall_ms = core->wall_ms};

    picture_make(&picture, &view);
    json_t *findings = findings_seen_here(&picture);

    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *f = json_array_get(findings, i);

        if (finding_facts(f) != NULL && get_text(f, "reporter")[0] != 0) {
            code = findings_kind(get_text(f, "code"))->code;
        }
    }
    json_decref(findings);
    return code;
}

static void
a_machine_that_is_off_or_cut_off_is_replaced_within_a_second(void **state)
{
    (void)state;
    for (int phase_ms = 0; phase_ms < 250; phase_ms += 25) {
        begin(3, FAILOVER_AUTO);
        lab_run(&lab, phase_ms);
        phase_ms % 50 == 0 ? lab_power_off(&lab, 0) : lab_cut(&lab, 0, true);
        lab_run(&lab, 1000);
        assert_true(lab_primary(&lab) > 0);
        assert_int_equal(lab.violations, 0);
    }
}

static void
a_slow_agent_keeps_its_reign_and_then_asks_for_long_leases(void **state)
{
    (void)state;
    begin(3, FAILOVER_AUTO);
    assert_int_equal(lease_ms(), SHORT_MS);
    lab_freeze(&lab, 0, 1700);
    lab_run(&lab, 1000);
    assert_int_equal(lab_primary(&lab), -1);
    lab_run(&lab, 800);
    assert_int_equal(lab_primary(&lab), 0);
    assert_int_equal(lease_ms(), 2000);
    assert_string_equal(warning_of_primary(), "renewal_late");
    lab_run(&lab, 32000);
    assert_int_equal(lease_ms(), SHORT_MS);
    assert_string_equal(warning_of_primary(), "none");
    assert_int_equal(lab.nodes[1].core.state.reign, 1);
}

static void
a_cluster_that_fails_over_again_and_again_slows_down_for_a_while(void **state)
{
    (void)state;
    begin(3, FAILOVER_AUTO);
    for (int i = 0; i < 10; i++) {
        const unsigned lost = (unsigned)lab_primary(&lab);

        assert_int_equal(lab.nodes[lost].core.lease.length_ms, SHORT_MS);
        lab_power_off(&lab, lost);
        lab_run(&lab, 3000);
        lab_power_on(&lab, lost);
        lab_run(&lab, 35000);
    }
    assert_int_equal(lab.nodes[lab_primary(&lab)].core.lease.length_ms, 2000);
    assert_string_equal(warning_of_primary(), "many_failovers");
    lab_run(&lab, 240000);
    assert_int_equal(lab.nodes[lab_primary(&lab)].core.lease.length_ms, SHORT_MS);
}

static void
a_frozen_agent_is_replaced_after_the_declared_lease(void **state)
{
    (void)state;
    begin(3, FAILOVER_AUTO);
    lab_freeze(&lab, 0, 10000);
    lab_run(&lab, 2800);
    assert_true(lab_primary(&lab) > 0);
    assert_int_equal(lab.violations, 0);
}

/* Each member wakes up with a promise that has ended, and with no recent acknowledgement. */
static void
a_stall_of_all_agents_is_no_silence(void **state)
{
    (void)state;
    begin(3, FAILOVER_AUTO);
    for (unsigned i = 0; i < 3; i++) {
        lab_cut(&lab, i, true);
        lab_freeze(&lab, i, i == 0 ? 1200 : 900);
    }
    lab_run(&lab, 920);
    for (unsigned i = 0; i < 3; i++) {
        lab_cut(&lab, i, false);
        assert_int_equal(lab.nodes[i].core.status.lapsed_reign, 0);
    }
    lab_run(&lab, 3000);
    assert_int_equal(lab_primary(&lab), 0);
    assert_int_equal(lab.nodes[1].core.state.reign, 1);
}

static void
where_nobody_would_take_over_the_lease_stays_long(void **state)
{
    (void)state;
    begin(3, FAILOVER_DECLARED);
    assert_int_equal(lease_ms(), 2000);
    begin(2, FAILOVER_AUTO);
    assert_int_equal(lease_ms(), 2000);
}

/* A lapse in the middle of a restart would kill the server. */
static void
work_on_the_server_runs_under_a_long_lease(void **state)
{
    (void)state;
    begin(3, FAILOVER_AUTO);
    lab_request(&lab, 0, REQUEST_RESTART);
    for (int ms = 0; ms < 1000 && lab.nodes[0].core.server.op == PG_OP_NONE; ms++) {
        lab_run(&lab, 1);
    }
    lab_delay_op(&lab, 0, 3000);
    lab_run(&lab, 20);
    assert_int_equal(lease_ms(), 2000);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_machine_that_is_off_or_cut_off_is_replaced_within_a_second),
        cmocka_unit_test(a_slow_agent_keeps_its_reign_and_then_asks_for_long_leases),
        cmocka_unit_test(a_cluster_that_fails_over_again_and_again_slows_down_for_a_while),
        cmocka_unit_test(a_frozen_agent_is_replaced_after_the_declared_lease),
        cmocka_unit_test(a_stall_of_all_agents_is_no_silence),
        cmocka_unit_test(where_nobody_would_take_over_the_lease_stays_long),
        cmocka_unit_test(work_on_the_server_runs_under_a_long_lease),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
