/*
 * Goal:   rule 36x: a standby that cannot stream although the primary serves gets a copy, also one
 *         that shows "streaming" for a moment at each of its tries; one that streams never does.
 * Method: a core of two members whose words are given by hand, stepped through virtual time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "agent/core/machines.h"
#include "agent/core/standby/rules_standby.h"
#include "tests/unit/core/three_members.h"

enum { SELF, HOLDER, N };

#define STEP_MS 100

static struct core core;
static struct effect_list fx;

static int
set_up(void **unused)
{
    struct state *s = &core.state;

    (void)unused;
    three_members(&core, 3);
    s->holder = HOLDER + 1;
    core.durable.id = SELF + 1;
    core.now = mono_ms(1000000);
    core.pg = (struct pg_facts){
        .run = PG_RUN_UP, .data = PG_DATA_STANDBY, .sysid = 7, .timeline = 2, .lineage = 72};
    core.pg.is_in_recovery = true;
    (void)snprintf(core.pg.upstream, sizeof core.pg.upstream, "%s", s->members[HOLDER].address);
    return 0;
}

static void
holder_serves(bool does)
{
    struct peer_view *p = core_peer_at(&core, core.state.members[HOLDER].address);

    p->is_heard = true;
    p->heard_at = core.now;
    p->status.id = HOLDER + 1;
    p->status.reign = 3;
    p->status.lease_left_ms = does ? 1000 : 0;
    p->status.pg = (struct pg_facts){.run = PG_RUN_UP, .sysid = 7, .timeline = 2, .lineage = 72};
}

/* So long; of each `every` ms it streams for `streams` ms. True when a copy became due. */
static bool
run(int64_t ms, int64_t every, int64_t streams)
{
    for (int64_t t = 0; t < ms && core.rebuild.machine.state != REBUILD_DUE; t += STEP_MS) {
        core.now = mono_add(core.now, STEP_MS);
        core.pg.is_streaming = t % every < streams;
        holder_serves(true);
        fx.n = 0;
        rules_machines(&core, &fx);
        standby_step(&core, &fx);
    }
    return core.rebuild.machine.state == REBUILD_DUE;
}

static void
one_that_streams_gets_no_copy(void **unused)
{
    (void)unused;
    assert_false(run(120000, 1000, 1000));
}

static void
one_whose_stream_keeps_ending_keeps_one_rule(void **unused)
{
    (void)unused;
    assert_false(run(1000, 1000, 300));
    for (unsigned i = 0; i < 20; i++) {
        assert_false(run(200, 1000, i % 2 == 0 ? 1000 : 0));
        assert_int_equal(core.rule, RULE_NOT_STREAMING);
    }
    assert_false(run(3000, 1000, 1000));
    assert_int_equal(core.rule, RULE_STREAMING);
}

static void
one_that_does_not_gets_a_copy_after_30_s(void **unused)
{
    (void)unused;
    assert_false(run(30000, 1000, 0));
    assert_true(run(1000, 1000, 0));
    assert_string_equal(core.rebuild.why, "it could not replicate for 30 s");
}

static void
one_that_is_refused_keeps_its_data_and_says_why(void **unused)
{
    (void)unused;
    (void)snprintf(core.pg.stream_refusal, sizeof core.pg.stream_refusal, "Connection refused");
    assert_false(run(2000, 1000, 0));
    assert_int_equal(core.rule, RULE_NOT_STREAMING);
    assert_false(run(120000, 1000, 0));
    assert_string_equal(core.why, "cannot replicate: Connection refused");
    core.pg.stream_refusal[0] = 0; /* it is let in, and still cannot stream */
    assert_true(run(2000, 1000, 0));
}

static void
one_whose_replay_is_held_up_keeps_its_data_and_says_why(void **unused)
{
    static const uint16_t RULES[] = {[PG_REPLAY_PAUSED] = RULE_REPLAY_PAUSED,
                                     [PG_REPLAY_DELAYED] = RULE_REPLAY_DELAYED,
                                     [PG_REPLAY_BLOCKED] = RULE_REPLAY_BLOCKED};

    (void)unused;
    for (unsigned why = PG_REPLAY_PAUSED; why <= PG_REPLAY_BLOCKED; why++) {
        core.pg.replay = (uint8_t)why;
        assert_false(run(60000, 1000, 0));
        assert_int_equal(core.rule, RULES[why]);
    }
}

static void
one_that_still_replays_keeps_its_data(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 10; i++) {
        core.pg.replay_lsn += 8192;
        assert_false(run(20000, 1000, 0));
    }
    assert_true(run(11000, 1000, 0));
}

static void
one_without_its_data_directory_is_ended(void **unused)
{
    (void)unused;
    core.sick.verdict = HEALTH_DATA_GONE;
    (void)run(STEP_MS, 1000, 1000);
    assert_true(core.server.is_killing);
}

static void
a_moment_of_streaming_at_each_try_is_none(void **unused)
{
    (void)unused;
    assert_true(run(40000, 5000, 200)); /* what a server does whose WAL the primary has removed */
}

static void
one_that_streams_again_is_left_alone(void **unused)
{
    (void)unused;
    assert_false(run(25000, 1000, 0));
    assert_false(run(2500, 1000, 1000)); /* steadily: counted from zero again */
    assert_false(run(25000, 1000, 0));
}

/* Right after its promotion a primary may say once that the WAL is gone, and send it then. */
static void
one_that_streams_after_a_refusal_is_left_alone(void **unused)
{
    (void)unused;
    core.pg.misses_wal = true;
    assert_false(run(2500, 1000, 0));
    assert_false(run(1500, 1000, 1000));
}

static void
one_whose_wal_is_gone_gets_a_copy_at_once(void **unused)
{
    (void)unused;
    core.pg.misses_wal = true;
    assert_true(run(4500, 1000, 200));
}

static void
without_a_primary_nobody_gets_a_copy(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 600; i++) {
        core.now = mono_add(core.now, STEP_MS);
        holder_serves(false);
        fx.n = 0;
        rules_machines(&core, &fx);
        standby_step(&core, &fx);
    }
    assert_false(core.rebuild.machine.state == REBUILD_DUE);
}

/* Whom PostgreSQL is told to follow in one step; "" = it is told nothing. */
static const char *
follows(void)
{
    fx.n = 0;
    standby_step(&core, &fx);
    for (uint32_t i = 0; i < fx.n; i++) {
        if (fx.at[i].type == EFFECT_PG && fx.at[i].pg.op == PG_OP_FOLLOW) {
            return fx.at[i].pg.from[0] == 0 ? "nobody" : fx.at[i].pg.from;
        }
    }
    return "";
}

/* One timeline, two histories: the holder promoted what this one had from somebody else's try. */
static void
what_has_diverged_streams_from_nobody(void **unused)
{
    (void)unused;
    core.pg.lineage = 99;
    holder_serves(false); /* opened a moment ago, and not seen yet */
    assert_string_equal(follows(), "nobody");
    core.server.op = core.server.machine.state = PG_OP_NONE;
    core.pg.upstream[0] = 0;
    assert_string_equal(follows(), "");
    assert_int_equal(core.rule, 370);
}

static void
who_streams_lets_go_of_a_holder_whose_new_reign_is_not_open(void **unused)
{
    (void)unused;
    core.state.reign = 4;
    core.state.is_opened = false;
    holder_serves(false);
    assert_string_equal(follows(), "nobody");
    core.server.op = core.server.machine.state = PG_OP_NONE;
    core.pg.upstream[0] = 0;
    assert_string_equal(follows(), "");
    core.state.opened_reign = 4;
    core.state.is_opened = true;
    assert_string_equal(follows(), core.state.members[HOLDER].address);
}

/* Raft's leader has applied the appointment, and its status says so first. */
static void
who_is_frozen_does_not_return_to_a_primary_that_is_replaced(void **unused)
{
    const unsigned other = 0 + 1 + 2 - SELF - HOLDER;
    struct peer_view *leader = core_peer_at(&core, core.state.members[other].address);

    (void)unused;
    core.raft.leader = leader->status.id = other + 1;
    leader->is_heard = true;
    leader->heard_at = core.now;
    leader->status.reign = core.state.reign + 1;
    core.pg.upstream[0] = 0;
    assert_string_equal(follows(), "");
    leader->status.reign = core.state.reign; /* a false alarm */
    assert_string_equal(follows(), core.state.members[HOLDER].address);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(one_that_streams_gets_no_copy, set_up),
        cmocka_unit_test_setup(one_whose_stream_keeps_ending_keeps_one_rule, set_up),
        cmocka_unit_test_setup(one_that_does_not_gets_a_copy_after_30_s, set_up),
        cmocka_unit_test_setup(one_that_is_refused_keeps_its_data_and_says_why, set_up),
        cmocka_unit_test_setup(one_whose_replay_is_held_up_keeps_its_data_and_says_why, set_up),
        cmocka_unit_test_setup(one_that_still_replays_keeps_its_data, set_up),
        cmocka_unit_test_setup(one_without_its_data_directory_is_ended, set_up),
        cmocka_unit_test_setup(a_moment_of_streaming_at_each_try_is_none, set_up),
        cmocka_unit_test_setup(what_has_diverged_streams_from_nobody, set_up),
        cmocka_unit_test_setup(who_streams_lets_go_of_a_holder_whose_new_reign_is_not_open, set_up),
        cmocka_unit_test_setup(one_that_streams_again_is_left_alone, set_up),
        cmocka_unit_test_setup(one_that_streams_after_a_refusal_is_left_alone, set_up),
        cmocka_unit_test_setup(one_whose_wal_is_gone_gets_a_copy_at_once, set_up),
        cmocka_unit_test_setup(without_a_primary_nobody_gets_a_copy, set_up),
        cmocka_unit_test_setup(who_is_frozen_does_not_return_to_a_primary_that_is_replaced, set_up),
    };

    return cmocka_run_group_tests_name("standby", tests, NULL, NULL);
}
