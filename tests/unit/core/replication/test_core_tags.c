/*
 * Goal:   tags count from the moment that they are given. A cascaded or a delayed standby is never
 *         chosen, no commit waits for it, and no acknowledged write is lost because of it (INV-9).
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/failover/readiness.h"
#include "agent/core/io/rules.h"
#include "store/state/sync.h"
#include "tests/lib/corelab.h"

#define HOUR_MS 3600000

static struct lab lab;

static void
begin(unsigned n, uint8_t sync)
{
    assert_int_equal(lab.violations, 0);
    lab_init(&lab, n, 0, FAILOVER_AUTO);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab.nodes[i].config.slot_ttl_ms = 30000;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static int
tear_down(void **unused)
{
    const bool is_clean = lab.violations == 0;

    (void)unused;
    lab.violations = 0;
    return is_clean ? 0 : -1;
}

static void
tag_delay(unsigned i, uint32_t ms)
{
    lab.nodes[i].config.delay_ms = ms;
    agent_give_tags(&lab.nodes[i]);
}

static void
tag_upstream(unsigned i, unsigned upstream)
{
    memcpy(lab.nodes[i].config.upstream, lab_address(&lab, upstream), HA_ADDRESS_MAX);
    agent_give_tags(&lab.nodes[i]);
}

/* Node 1 would be chosen before node 2 but for that. */
static void
set_node_1_aside(bool is_delayed)
{
    if (is_delayed) {
        tag_delay(1, HOUR_MS);
    } else {
        tag_upstream(1, 2);
    }
    lab_run(&lab, 8000);
}

static bool
streams(unsigned i, unsigned from)
{
    return lab.nodes[i].pg.is_streaming &&
           strcmp(lab.nodes[i].pg.upstream, lab_address(&lab, from)) == 0;
}

static bool
is_recorded(unsigned i)
{
    const struct state *s = &lab.nodes[i].core.state;

    return (s->sync_set & sync_bit(s, lab.nodes[i].core.durable.id)) != 0;
}

static void
a_standby_that_stands_aside_is_not_chosen(void **unused)
{
    (void)unused;
    for (int is_delayed = 0; is_delayed <= 1; is_delayed++) {
        begin(3, SYNC_OFF);
        lab.nodes[1].config.priority = 1000;
        set_node_1_aside(is_delayed);
        lab_request_declare(&lab, 0, 1);
        lab_run(&lab, 5000);
        assert_int_equal(lab_primary(&lab), 0);
        lab_power_off(&lab, 0);
        lab_run(&lab, 15000);
        assert_int_equal(lab_primary(&lab), 2);
    }
}

static void
no_commit_waits_for_a_standby_that_stands_aside(void **unused)
{
    (void)unused;
    for (int is_delayed = 0; is_delayed <= 1; is_delayed++) {
        begin(3, SYNC_QUORUM);
        assert_true(is_recorded(1));
        set_node_1_aside(is_delayed);
        assert_false(is_recorded(1));
        assert_int_equal(lab.nodes[0].core.sync.told.n, 1);
        assert_int_equal(lab.nodes[0].core.sync.phase, SYNC_PHASE_HELD);
        assert_int_equal(lab.nodes[1].core.status.is_noloadbalance, is_delayed);
    }
}

static void
a_declared_tag_counts_while_its_member_is_not_heard(void **unused)
{
    (void)unused;
    begin(3, SYNC_QUORUM);
    lab_power_off(&lab, 1);
    memcpy(lab.nodes[0].config.nosync[0], lab_address(&lab, 1), HA_ADDRESS_MAX);
    agent_give_tags(&lab.nodes[0]);
    lab_run(&lab, 5000);
    assert_int_equal(lab.nodes[0].core.sync.told.n, 1);
}

static void
tags_that_leave_nobody_show_in_the_verdict_and_can_be_taken_back(void **unused)
{
    struct readiness r;

    (void)unused;
    begin(3, SYNC_OFF);
    tag_delay(1, HOUR_MS);
    lab.nodes[2].config.is_nofailover = true;
    agent_give_tags(&lab.nodes[2]);
    lab_run(&lab, 1000);
    core_readiness(&lab.nodes[0].core, &r);
    assert_false(r.is_ready);
    assert_non_null(strstr(r.text, "it has the tag delay"));
    lab_power_off(&lab, 0);
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), -1);
    tag_delay(1, 0);
    assert_true(lab_run_until_healthy(&lab, 1, 5000));
}

static void
a_cascaded_standby_falls_back_and_returns(void **unused)
{
    (void)unused;
    begin(3, SYNC_OFF);
    set_node_1_aside(false);
    assert_true(streams(1, 2));
    assert_int_equal(lab.nodes[1].core.rule, RULE_CASCADING);
    assert_true(lab.nodes[0].core.slots.sent.at[0].is_elsewhere);
    assert_false(lab.nodes[0].core.slots.sent.at[1].is_elsewhere);
    lab_power_off(&lab, 2);
    lab_run(&lab, 1500);
    assert_true(streams(1, 0));
    assert_int_equal(lab.nodes[1].core.rule, RULE_CASCADE_FALLS_BACK);
    lab_power_on(&lab, 2);
    lab_run(&lab, 8000);
    assert_true(streams(1, 2));
}

static void
an_upstream_that_looks_sound_and_sends_nothing_costs_no_copy(void **unused)
{
    bool was_on_primary = false;

    (void)unused;
    begin(3, SYNC_OFF);
    set_node_1_aside(false);
    for (unsigned ms = 0; ms < 100000; ms += 10) {
        lab.nodes[1].is_stream_cut = strcmp(lab.nodes[1].pg.upstream, lab_address(&lab, 2)) == 0;
        lab_run(&lab, 10);
        was_on_primary |= streams(1, 0);
        assert_int_not_equal(lab.nodes[1].core.rebuild.machine.state, REBUILD_DUE);
    }
    assert_true(was_on_primary);
    assert_in_range(lab.nodes[1].core.cascade.n_failures, 3, 4);
}

static void
standbys_that_name_each_other_are_not_left_behind(void **unused)
{
    (void)unused;
    begin(3, SYNC_OFF);
    tag_upstream(1, 2);
    tag_upstream(2, 1);
    for (unsigned i = 0; i < 10; i++) {
        const uint64_t written = lab.nodes[0].pg.lsn;

        lab_run(&lab, 2000);
        assert_true(lab.nodes[1].pg.lsn >= written && lab.nodes[2].pg.lsn >= written);
    }
}

static void
a_standby_does_not_follow_one_that_streams_from_it(void **unused)
{
    (void)unused;
    begin(3, SYNC_OFF);
    set_node_1_aside(false);
    tag_upstream(2, 1);
    for (unsigned ms = 0; ms < 20000; ms += 10) {
        lab_run(&lab, 10);
        assert_string_equal(lab.nodes[2].pg.upstream, lab_address(&lab, 0));
    }
}

static void
a_standby_that_commits_count_on_stays_with_the_primary(void **unused)
{
    (void)unused;
    begin(3, SYNC_QUORUM);
    lab.nodes[2].config.is_nosync = true;
    agent_give_tags(&lab.nodes[2]);
    lab_run(&lab, 5000);
    set_node_1_aside(false);
    assert_true(is_recorded(1));
    assert_true(streams(1, 0));
    assert_non_null(strstr(lab.nodes[1].core.why, "commits wait for this standby"));
}

static void
a_delayed_standby_needs_no_copy_and_holds_wal_for_the_ttl(void **unused)
{
    (void)unused;
    begin(3, SYNC_OFF);
    set_node_1_aside(true);
    lab_crash_postgres(&lab, 1);
    lab_run(&lab, 25000);
    assert_int_equal(lab.nodes[0].core.slots.sent.n, 2);
    lab_run(&lab, 40000);
    assert_int_equal(lab.nodes[0].core.slots.sent.n, 1);
    assert_false(lab.nodes[1].pg.is_streaming);
    assert_int_equal(lab.nodes[1].core.rule, RULE_DELAYING);
    assert_int_equal(lab.nodes[1].core.rebuild.machine.state, REBUILD_IDLE);
}

/* Node 1 alone has the newest acknowledged writes, and after its start it shows fewer. */
static void
an_election_waits_for_the_true_position_of_a_delayed_member_of_the_set(void **unused)
{
    (void)unused;
    begin(3, SYNC_QUORUM);
    lab.nodes[2].is_stream_cut = true;
    lab_run(&lab, 1000);
    lab_power_off(&lab, 0);
    const uint64_t confirmed = lab.nodes[1].pg.lsn;

    tag_delay(1, HOUR_MS);
    lab_crash_postgres(&lab, 1);
    lab.nodes[2].is_stream_cut = false;
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 2);
    assert_true(lab.nodes[2].core.state.fork_lsn >= confirmed);
    assert_int_equal(lab.nodes[1].pg.delay_ms, HOUR_MS);
}

static void
the_successor_fetches_from_a_delayed_standby_which_so_keeps_its_data(void **unused)
{
    (void)unused;
    begin(3, SYNC_OFF);
    set_node_1_aside(true);
    lab.nodes[2].is_stream_cut = true;
    lab_run(&lab, 1000);
    lab_power_off(&lab, 0);
    const uint64_t received = lab.nodes[1].pg.lsn;

    lab.nodes[2].is_stream_cut = false;
    lab_run(&lab, 15000);
    assert_int_equal(lab_primary(&lab), 2);
    assert_int_equal(lab.nodes[2].core.state.fork_lsn, received);
    assert_int_equal(lab.nodes[1].core.rule, RULE_DELAYING);
}

static void
a_copy_comes_from_a_standby_that_is_tagged_clonefrom_unless_it_is_delayed(void **unused)
{
    (void)unused;
    for (int is_delayed = 0; is_delayed <= 1; is_delayed++) {
        begin(3, SYNC_OFF);
        lab.nodes[1].config.is_clonefrom = true;
        tag_delay(1, is_delayed ? HOUR_MS : 0);
        lab_run(&lab, 1000);
        lab_request(&lab, 2, REQUEST_REINIT);
        for (unsigned ms = 0; ms < 10000 && lab.nodes[2].pg.op != PG_OP_CLONE; ms += 10) {
            lab_run(&lab, 10);
        }
        assert_string_equal(lab.nodes[2].pg.op_from, lab_address(&lab, is_delayed ? 0 : 1));
    }
}

static void
a_delayed_standby_ends_its_rebuild_at_once(void **unused)
{
    (void)unused;
    begin(3, SYNC_OFF);
    set_node_1_aside(true);
    lab_request(&lab, 1, REQUEST_REINIT);
    lab_run(&lab, 20000);
    assert_int_equal(core_self(&lab.nodes[1].core)->rebuild_rung, REBUILD_NONE);
    assert_true(streams(1, 0));
    assert_int_equal(lab.nodes[1].pg.delay_ms, HOUR_MS);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_standby_that_stands_aside_is_not_chosen),
        TEST(no_commit_waits_for_a_standby_that_stands_aside),
        TEST(a_declared_tag_counts_while_its_member_is_not_heard),
        TEST(tags_that_leave_nobody_show_in_the_verdict_and_can_be_taken_back),
        TEST(a_cascaded_standby_falls_back_and_returns),
        TEST(an_upstream_that_looks_sound_and_sends_nothing_costs_no_copy),
        TEST(standbys_that_name_each_other_are_not_left_behind),
        TEST(a_standby_does_not_follow_one_that_streams_from_it),
        TEST(a_standby_that_commits_count_on_stays_with_the_primary),
        TEST(a_delayed_standby_needs_no_copy_and_holds_wal_for_the_ttl),
        TEST(an_election_waits_for_the_true_position_of_a_delayed_member_of_the_set),
        TEST(the_successor_fetches_from_a_delayed_standby_which_so_keeps_its_data),
        TEST(a_copy_comes_from_a_standby_that_is_tagged_clonefrom_unless_it_is_delayed),
        TEST(a_delayed_standby_ends_its_rebuild_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
