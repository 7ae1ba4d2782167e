/*
 * Goal:   data that the record has left behind can become the primary's again: by themselves where
 *         little or nothing is lost, else by one command. Nothing synchronous is lost without one.
 * Method: real cores on virtual time (tests/lib/corelab.h); the new primary is lost before another
 *         server has its timeline.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

static struct lab lab;

/* Node 1 is the primary on timeline 2; the servers of the others stay on timeline 1. */
static void
begin(uint8_t failover, uint8_t sync)
{
    lab_init(&lab, 3, 0, failover);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    lab.nodes[0].is_stream_cut = lab.nodes[2].is_stream_cut = true;
    lab_request_declare(&lab, 1, 1);
    lab_run(&lab, 2000);
    assert_int_equal(lab_primary(&lab), 1);
}

static void
lose_primary(void)
{
    lab_power_off(&lab, 1);
    lab.nodes[0].is_stream_cut = lab.nodes[2].is_stream_cut = false;
    lab_run(&lab, 20000);
}

/* Everybody comes back, and follows a timeline whose number was never used. */
static void
end(int primary)
{
    assert_int_equal(lab_primary(&lab), primary);
    assert_true(lab.nodes[primary].core.state.timeline > 2);
    for (unsigned round = 0; round < 2; round++) { /* one that was left out restarts */
        for (unsigned i = 0; i < 3; i++) {
            lab_power_on(&lab, i);
        }
        lab_run(&lab, 3000);
    }
    assert_true(lab_run_until_healthy(&lab, primary, 60000));
    assert_int_equal(lab.violations, 0);
}

static int
ask(unsigned at, struct event *e, uint8_t type)
{
    const uint64_t before = lab.nodes[at].n_replies;

    e->type = EVENT_REQUEST;
    e->request.token = 1;
    e->request.type = type;
    agent_give(&lab.nodes[at], e);
    lab_run(&lab, 15000);
    assert_int_equal(lab.nodes[at].n_replies, before + 1);
    return lab.nodes[at].last_reply_rc;
}

static int
accept_at(unsigned at, bool is_forced)
{
    return ask(at, &(struct event){.request.is_forced = is_forced}, REQUEST_ACCEPT);
}

static int
force_node_0(bool is_failover)
{
    return ask(
        0,
        &(struct event){
            .request = {.is_failover = is_failover, .n_dead = 2, .dead = {"10.0.0.2", "10.0.0.3"}}},
        REQUEST_RECOVER);
}

static uint16_t
governor_rule(void)
{
    return lab.nodes[lab_leader(&lab)].core.governor_rule;
}

static void
auto_goes_back_by_itself(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_OFF);
    lose_primary();
    end(0);
}

static void
declared_goes_back_by_a_declaration(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, SYNC_OFF);
    lose_primary();
    assert_int_equal(governor_rule(), RULE_PRIMARY_LOST);
    lab_request_declare(&lab, 0, 2);
    lab_run(&lab, 15000);
    end(2);
}

/* The primary's agent still reports its newest timeline, and gets no message any more. */
static void
a_primary_that_hears_nobody_is_not_waited_for(void **state)
{
    (void)state;
    for (unsigned is_quorum = 0; is_quorum < 2; is_quorum++) {
        begin(FAILOVER_AUTO, is_quorum ? SYNC_QUORUM : SYNC_OFF);
        lab.sim->cut[0][1] = lab.sim->cut[2][1] = 1;
        lab.nodes[0].is_stream_cut = lab.nodes[2].is_stream_cut = false;
        lab_run(&lab, 20000);
        if (!is_quorum) {
            assert_int_equal(governor_rule(), RULE_ONLY_OTHER_TIMELINE);
            assert_int_equal(accept_at(0, true), HA_OK);
        }
        assert_int_equal(lab_primary(&lab), 0);
        lab.sim->cut[0][1] = lab.sim->cut[2][1] = 0;
        end(0);
    }
}

static void
a_forced_survivor_goes_back(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_OFF);
    lab_power_off(&lab, 2);
    lose_primary();
    assert_int_equal(force_node_0(true), HA_OK);
    end(0);
}

/* Node 2 has confirmed commits of timeline 2, and its data are lost with the primary. */
static void
only_an_operator_gives_up_synchronous_commits(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_STRICT);
    lab.nodes[2].is_stream_cut = false;
    assert_int_equal(accept_at(0, true), HA_EREFUSED); /* the primary serves */
    lab_power_off(&lab, 2);
    lab_lose_disk(&lab, 2, false, true);
    lab_power_on(&lab, 2);
    lose_primary();
    assert_int_equal(accept_at(2, true), HA_EREFUSED); /* it has no data */
    assert_int_equal(accept_at(0, false), HA_EREFUSED);
    assert_int_equal(governor_rule(), RULE_COMMITS_UNACCOUNTED);
    assert_int_equal(lab.nodes[0].core.state.timeline, 2);
    assert_int_equal(accept_at(0, true), HA_OK);
    end(0);
}

/* Timeline 2 was given up; then the data of both others are lost. */
static void
the_only_copy_is_taken_back(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_OFF);
    lose_primary();
    for (unsigned i = 0; i < 3; i += 2) {
        lab_power_off(&lab, i);
        lab_lose_disk(&lab, i, false, true);
        lab_power_on(&lab, i);
    }
    lab_power_on(&lab, 1);
    lab_run(&lab, 40000);
    assert_int_equal(governor_rule(), RULE_ONLY_OTHER_TIMELINE);
    assert_int_equal(accept_at(1, true), HA_OK);
    end(1);
}

/* The two others had gone on to a later reign before they were lost. */
static void
a_recovered_holder_keeps_its_lease_when_the_others_return(void **state)
{
    (void)state;
    lab_init(&lab, 3, 0, FAILOVER_DECLARED);
    for (unsigned i = 0; i < 3; i++) {
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    lab_cut(&lab, 0, true);
    lab_request_declare(&lab, 1, 1);
    lab_run(&lab, 10000);
    assert_int_equal(lab_primary(&lab), 1);
    lab_power_off(&lab, 1);
    lab_power_off(&lab, 2);
    lab_cut(&lab, 0, false);
    assert_int_equal(force_node_0(false), HA_OK);
    for (unsigned ms = 0; ms < 40000; ms += 100) {
        lab_power_on(&lab, 1);
        lab_power_on(&lab, 2);
        lab_run(&lab, 100);
        assert_int_equal(lab_primary(&lab), 0);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 1000));
    assert_int_equal(lab.violations, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(auto_goes_back_by_itself),
        cmocka_unit_test(declared_goes_back_by_a_declaration),
        cmocka_unit_test(a_primary_that_hears_nobody_is_not_waited_for),
        cmocka_unit_test(a_forced_survivor_goes_back),
        cmocka_unit_test(only_an_operator_gives_up_synchronous_commits),
        cmocka_unit_test(the_only_copy_is_taken_back),
        cmocka_unit_test(a_recovered_holder_keeps_its_lease_when_the_others_return),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
