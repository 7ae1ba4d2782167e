/*
 * Goal:   a successor reaches a majority, and gets the newest WAL over links that work.
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/advice/advice.h"
#include "agent/core/failover/readiness.h"
#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

#define FAILOVER_MS 6000 /* a lease, and an election of Raft */

static struct lab lab;

static void
begin(unsigned n, unsigned n_witnesses, uint8_t failover, uint8_t sync)
{
    assert_int_equal(lab.violations, 0);
    lab_init(&lab, n, n_witnesses, failover);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab.nodes[i].config.declaration.sync_count = sync == SYNC_STRICT;
        lab.nodes[i].config.mile_bytes = SIM_MILE_ALL;
        lab.nodes[i].config.mile_ms = 2000;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static int
tear_down(void **state)
{
    const bool is_clean = lab.violations == 0;

    (void)state;
    lab.violations = 0;
    return is_clean ? 0 : -1;
}

static void
cut_link(unsigned a, unsigned b)
{
    lab.sim->cut[a][b] = lab.sim->cut[b][a] = 1;
}

static void
cut_agents(unsigned a, unsigned b)
{
    lab.sim->is_agent_shut[a][b] = lab.sim->is_agent_shut[b][a] = true;
}

static void
run_with_writes(int64_t ms)
{
    for (; ms > 0; ms -= 1000) {
        postgres_write(&lab.nodes[0], 1);
        lab_run(&lab, 1000);
    }
}

/* Only 1 and 4 stream from the primary. Without it, only 2 and 3 reach a majority. */
static void
make_ring(void)
{
    for (unsigned i = 0; i < 5; i++) {
        cut_link(i, (i + 2) % 5);
    }
    run_with_writes(10000);
}

/* The first appointment must succeed, and its member must have the last commit. */
static int
await_successor(int64_t ms)
{
    const uint64_t reign = lab.sim->acked_reign;
    const struct sim_place last = lab.sim->commits.acked[lab.sim->commits.n - 1];

    lab_run(&lab, ms);
    const int primary = lab_primary(&lab);

    assert_in_range(primary, 1, lab.sim->n - 1);
    assert_int_equal(lab.nodes[primary].core.state.reign, reign + 1);
    assert_false(commits_lacks(&lab.nodes[primary], last));
    return primary;
}

static void
declare(unsigned primary)
{
    lab_request_declare(&lab, (unsigned)lab_leader(&lab), primary);
}

static void
in_a_ring_a_member_with_both_neighbours_takes_over(void **state)
{
    (void)state;
    for (unsigned sync = SYNC_OFF; sync <= SYNC_QUORUM; sync += SYNC_QUORUM) {
        begin(5, 0, FAILOVER_AUTO, (uint8_t)sync);
        make_ring();
        lab_power_off(&lab, 0);
        assert_in_range(await_successor(FAILOVER_MS), 2, 3);
    }
}

/* It reaches neither the source nor, with its other neighbour, Raft's leader. */
static void
a_chosen_member_gets_the_wal_through_a_third_one(void **state)
{
    (void)state;
    for (unsigned sync = SYNC_OFF; sync <= SYNC_QUORUM; sync += SYNC_QUORUM) {
        begin(5, 0, FAILOVER_DECLARED, (uint8_t)sync);
        make_ring();
        lab_power_off(&lab, 0);
        lab_run(&lab, 15000);
        const int chosen = 5 - lab_leader(&lab);

        declare((unsigned)chosen);
        assert_int_equal(await_successor(4000), chosen);
    }
}

static void
a_chosen_member_without_a_majority_waits_and_another_is_offered(void **state)
{
    static struct picture picture;
    struct advice advice;

    (void)state;
    begin(5, 0, FAILOVER_DECLARED, SYNC_OFF);
    make_ring();
    lab_power_off(&lab, 0);
    lab_run(&lab, 15000);
    const int leader = lab_leader(&lab);
    const struct core *core = &lab.nodes[leader].core;

    declare(leader == 2 ? 1 : 4);
    lab_run(&lab, 10000);
    assert_int_equal(core->governor_rule, RULE_DECLARED_UNFIT);
    picture_of_core(&picture, core, core->now, core->wall_ms);
    core_advise(&picture, false, &advice);
    assert_int_equal(advice.steps[advice.n_steps - 1].action, ACTION_SWITCHOVER);
    assert_string_equal(advice.steps[advice.n_steps - 1].member, core->config.address);
    declare((unsigned)leader);
    assert_int_equal(await_successor(2000), leader);
}

/* Only member 1 has the newest WAL, and the operator chooses member 2. */
static void
choose_one_that_lacks_wal(void)
{
    for (unsigned i = 2; i < 5; i++) {
        lab.sim->is_postgres_shut[i][0] = true;
    }
    run_with_writes(5000);
    lab_power_off(&lab, 0);
    lab_run(&lab, 10000);
    declare(2);
}

static void
a_closed_port_that_no_agent_reports_is_gone_around(void **state)
{
    (void)state;
    begin(5, 0, FAILOVER_DECLARED, SYNC_OFF);
    lab.sim->is_postgres_shut[2][1] = true;
    choose_one_that_lacks_wal();
    assert_int_equal(await_successor(7000), 2);
}

static void
a_link_that_is_reported_as_broken_is_tried_last(void **state)
{
    (void)state;
    begin(5, 0, FAILOVER_DECLARED, SYNC_OFF);
    cut_agents(1, 2);
    lab.sim->is_postgres_shut[3][1] = lab.sim->is_postgres_shut[4][1] = true;
    choose_one_that_lacks_wal();
    assert_int_equal(await_successor(13000), 2);
}

static void
another_standby_takes_the_last_mile_for_a_successor_without_that_link(void **state)
{
    (void)state;
    begin(3, 0, FAILOVER_AUTO, SYNC_OFF);
    cut_agents(0, 1);
    lab.nodes[2].is_stream_cut = true;
    run_with_writes(4000);
    lab.nodes[1].is_stream_cut = true;
    run_with_writes(2000);
    lab.nodes[0].is_start_broken = true;
    lab_crash_postgres(&lab, 0);
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = false;
    (void)await_successor(FAILOVER_MS);
}

/* Member 1 reaches its majority only through the witnesses, which confirm no commit. */
static void
a_successor_that_reaches_a_standby_goes_first(void **state)
{
    (void)state;
    begin(7, 3, FAILOVER_AUTO, SYNC_STRICT);
    cut_link(1, 2);
    cut_link(1, 3);
    run_with_writes(10000);
    lab_stop(&lab, 0);
    assert_in_range(await_successor(FAILOVER_MS), 2, 3);
}

static void
a_switchover_waits_until_its_member_has_the_links(void **state)
{
    (void)state;
    for (unsigned has_majority = 0; has_majority < 2; has_majority++) {
        begin(5, 2, FAILOVER_DECLARED, SYNC_OFF);
        lab.sim->is_agent_shut[1][0] = has_majority;
        for (unsigned i = 2; i < 5; i++) {
            lab.sim->is_agent_shut[i][1] = !has_majority;
        }
        lab_run(&lab, 10000);
        declare(1);
        run_with_writes(20000);
        assert_int_equal(lab_primary(&lab), 0);
        assert_false(lab.sim->has_fired[RULE_SWITCHOVER_BEGINS]);
        for (unsigned i = 0; i < 5; i++) {
            lab.sim->is_agent_shut[i][1] = lab.sim->is_agent_shut[1][i] = false;
        }
        assert_true(lab_run_until_healthy(&lab, 1, 10000));
    }
}

static void
standbys_that_reach_only_the_primary_are_not_ready(void **state)
{
    struct readiness readiness;

    (void)state;
    begin(3, 0, FAILOVER_AUTO, SYNC_OFF);
    core_readiness(&lab.nodes[0].core, &readiness);
    assert_true(readiness.is_ready);
    cut_link(1, 2);
    lab_run(&lab, 5000);
    core_readiness(&lab.nodes[0].core, &readiness);
    assert_false(readiness.is_ready);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(in_a_ring_a_member_with_both_neighbours_takes_over),
        TEST(a_chosen_member_gets_the_wal_through_a_third_one),
        TEST(a_chosen_member_without_a_majority_waits_and_another_is_offered),
        TEST(a_closed_port_that_no_agent_reports_is_gone_around),
        TEST(a_link_that_is_reported_as_broken_is_tried_last),
        TEST(another_standby_takes_the_last_mile_for_a_successor_without_that_link),
        TEST(a_successor_that_reaches_a_standby_goes_first),
        TEST(a_switchover_waits_until_its_member_has_the_links),
        TEST(standbys_that_reach_only_the_primary_are_not_ready),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
