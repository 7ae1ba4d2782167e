/*
 * Goal:   a primary whose server dies while its agent lives loses no acknowledged write; the last
 *         mile is bounded, says what it left, and never holds a failover up for good.
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle. No
 *         standby streams for a while before the crash.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "agent/core/wal/rules_mile.h"
#include "tests/lib/corelab.h"

#define MILE_MS 2000
#define PLENTY (1U << 20)

static struct lab lab;

static void
cut_streams(bool is_cut)
{
    for (unsigned i = 0; i < lab.sim->n; i++) {
        lab.nodes[i].is_stream_cut = is_cut;
    }
}

static void
begin(unsigned n, uint64_t mile_bytes, uint64_t max_lag)
{
    assert_int_equal(lab.violations, 0);
    lab_init(&lab, n, 0, FAILOVER_AUTO);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.declaration.max_lag = max_lag;
        lab.nodes[i].config.mile_bytes = mile_bytes;
        lab.nodes[i].config.mile_ms = MILE_MS;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
    cut_streams(true);
    lab_run(&lab, 2000);
}

/* Returns where its WAL ends. */
static uint64_t
crash(void)
{
    lab_crash_postgres(&lab, 0);
    cut_streams(false);
    return lab.nodes[0].pg.lsn;
}

static int64_t
run_until_primary(void)
{
    const int64_t from = lab.now_ms;

    do {
        lab_run(&lab, 1);
        assert_in_range(lab.now_ms - from, 0, 30000);
    } while (lab_primary(&lab) < 0 || !lab.nodes[lab_primary(&lab)].core.state.is_opened);
    return lab.now_ms - from;
}

/* Returns the standby that has some of the WAL. */
static unsigned
run_until_under_way(void)
{
    for (unsigned ms = 0; ms < 5000; ms++) {
        lab_run(&lab, 1);
        for (unsigned i = 0; i < lab.sim->n; i++) {
            if (lab.nodes[i].core.mile.taken.bytes != 0) {
                return i;
            }
        }
    }
    fail_msg("no standby gets WAL");
    return 0;
}

static const struct reign_row *
newest(void)
{
    const struct state *s = &lab.nodes[lab_primary(&lab)].core.state;

    return state_reign(s, s->reign);
}

static void
assert_nothing_lost(uint64_t end)
{
    assert_true(newest()->fork_lsn >= end);
    assert_int_equal(reign_left_bytes(newest()), 0);
}

static void
a_primary_that_returns_later_is_rewound_only_with_wal_beyond_the_fork(void **unused)
{
    (void)unused;
    for (unsigned has_more = 0; has_more < 2; has_more++) {
        bool was_rewound = false;

        begin(3, PLENTY, PLENTY);
        cut_streams(has_more);
        lab.nodes[0].pg.sync.is_closed = true;
        lab_run(&lab, 2000);
        lab_power_off(&lab, 0);
        cut_streams(false);
        (void)run_until_primary();
        lab.nodes[0].mile.hangs = true; /* so this run only learns of the new timeline */
        lab_power_on(&lab, 0);
        lab_run(&lab, 5000);
        assert_int_equal(lab.nodes[0].pg.data, PG_DATA_PRIMARY);
        lab_power_off(&lab, 0);
        lab.nodes[0].mile.hangs = false;
        lab_power_on(&lab, 0);
        for (unsigned ms = 0; !lab.nodes[0].pg.is_streaming; ms += 10) {
            assert_in_range(ms, 0, 60000);
            lab_run(&lab, 10);
            was_rewound |= lab.nodes[0].pg.op == PG_OP_REWIND;
        }
        assert_int_equal(was_rewound, has_more);
    }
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
the_successor_gets_what_no_standby_had_and_the_old_primary_needs_no_rewind(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 0);
    const uint64_t missing = lab.nodes[0].pg.lsn - lab.nodes[1].pg.lsn;
    const uint64_t end = crash();

    assert_true(missing > 4 * SIM_PIECE_BYTES);
    assert_in_range(run_until_primary(), 0, 900);
    assert_int_equal(lab_primary(&lab), 1);
    assert_nothing_lost(end);
    assert_int_equal(newest()->mile.carried_bytes, missing);
    assert_true(lab_run_until_healthy(&lab, 1, 5000));
    assert_false(lab.sim->has_fired[RULE_REWINDING]);
    assert_true(lab.sim->has_fired[RULE_MILE_COMPLETE]);
    assert_int_equal(lab.nodes[0].core.status.mile_offer.reign, 0);
}

static void
a_failover_in_which_nothing_is_missing_takes_no_longer(void **unused)
{
    int64_t ms[2];

    (void)unused;
    for (unsigned i = 0; i < 2; i++) {
        begin(3, i * PLENTY, 0);
        cut_streams(false);
        do {
            lab_run(&lab, 1);
        } while (lab.nodes[1].core.pg.lsn != lab.nodes[0].pg.lsn);
        (void)crash();
        ms[i] = run_until_primary();
    }
    assert_true(ms[1] <= ms[0]);
    assert_false(lab.sim->has_fired[RULE_MILE_CARRYING]);
}

static void
turned_off_it_carries_nothing(void **unused)
{
    (void)unused;
    begin(3, 0, 0);
    lab.nodes[0].is_start_broken = true;
    const uint64_t end = crash();

    (void)run_until_primary();
    assert_true(newest()->fork_lsn < end);
    assert_int_equal(newest()->mile.end_lsn, 0);
}

static void
what_is_beyond_the_bytes_is_left_said_and_rewound(void **unused)
{
    (void)unused;
    begin(3, 2048, 0);
    const uint64_t had = lab.nodes[1].pg.lsn;
    const uint64_t end = crash();

    (void)run_until_primary();
    assert_int_equal(newest()->fork_lsn, had + 2048);
    assert_int_equal(reign_left_bytes(newest()), end - had - 2048);
    assert_true(lab.sim->has_fired[RULE_MILE_LEFT_BEHIND]);
    assert_true(lab_run_until_healthy(&lab, lab_primary(&lab), 60000));
    assert_false(lab.sim->has_fired[RULE_STOPS_FOR_REBUILD]); /* it was not started in vain */
}

static void
after_a_disk_that_hangs_or_fails_the_old_server_recovers_or_is_given_up(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 10; i++) {
        const unsigned how = i / 2;
        const bool starts = i % 2 == 0;
        const bool hangs = how >= 3;
        struct sim_node *n;

        begin(3, PLENTY, 0);
        n = &lab.nodes[how == 2 || how == 4];
        lab.nodes[0].is_start_broken = !starts;
        n->mile.hangs = hangs;
        n->mile.fails = hangs ? 0 : (uint8_t)(MILE_JOB_MEASURE + how);
        const uint64_t end = crash();

        assert_in_range(run_until_primary(), 0, (hangs ? MILE_MS : 0) + (starts ? 2500 : 6000));
        assert_int_equal(newest()->fork_lsn >= end, starts);
    }
}

static void
the_dead_server_is_not_started_during_a_long_mile(void **unused)
{
    (void)unused;
    begin(3, 100 * PLENTY, 0);
    lab.nodes[0].pg.lsn += 500 * SIM_PIECE_BYTES;
    (void)crash();
    const struct mile_taken *taken = &lab.nodes[run_until_under_way()].core.mile.taken;

    lab_run(&lab, 1500);
    assert_true(taken->lsn < lab.nodes[0].pg.lsn);
    assert_int_equal(lab.nodes[0].pg.run, PG_RUN_STOPPED);
    (void)run_until_primary();
    assert_true(lab_run_until_healthy(&lab, lab_primary(&lab), 60000));
}

static void
a_mile_that_makes_progress_is_not_cut_off(void **unused)
{
    (void)unused;
    begin(3, 100 * PLENTY, 0);
    lab.nodes[0].is_start_broken = true;
    lab.nodes[0].pg.lsn += 3000 * SIM_PIECE_BYTES;
    const uint64_t end = crash();

    assert_in_range(run_until_primary(), 3 * MILE_MS, 30000);
    assert_nothing_lost(end);
}

static void
max_lag_judges_what_is_missing_after_the_mile(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 1024);
    uint64_t end = crash();

    (void)run_until_primary();
    assert_int_equal(lab_primary(&lab), 1);
    assert_nothing_lost(end);

    /* The limits end no mile without which nobody could be appointed. */
    begin(3, 2048, 1024);
    lab.nodes[0].is_start_broken = true;
    (void)crash();
    assert_in_range(run_until_primary(), 0, 1500);
    assert_true(lab.sim->has_fired[RULE_LAGS_TOO_MUCH]);
    assert_in_range(reign_left_bytes(newest()), 0, 1024);

    /* It cannot be read: the old server recovers, and has the most WAL. */
    begin(3, PLENTY, 1024);
    lab.nodes[0].mile.fails = MILE_JOB_READ;
    end = crash();
    (void)run_until_primary();
    assert_nothing_lost(end);
}

static void
another_successor_gets_it_too(void **unused)
{
    (void)unused;
    for (unsigned is_appointed = 0; is_appointed < 2; is_appointed++) {
        begin(5, PLENTY, 0);
        lab.nodes[0].is_start_broken = true;
        const uint64_t end = crash();
        const unsigned first = run_until_under_way();

        while (is_appointed && lab.nodes[first].core.state.reign == 1) {
            lab_run(&lab, 1);
        }
        lab_power_off(&lab, first);
        (void)run_until_primary();
        assert_nothing_lost(end);
        lab.nodes[0].is_start_broken = false;
        lab_power_on(&lab, first);
        assert_true(lab_run_until_healthy(&lab, lab_primary(&lab), 20000));
    }
}

static void
the_promotion_waits_for_the_replay_of_the_mile(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 0);
    lab.nodes[1].pg.is_paused = true;
    const uint64_t end = crash();

    assert_int_equal(run_until_under_way(), 1);
    lab_run(&lab, 600);
    lab.nodes[1].pg.is_paused = false;
    (void)run_until_primary();
    assert_nothing_lost(end);
    assert_true(lab.sim->has_fired[RULE_MILE_REPLAYING]);
}

/* The oracle sees it if that standby streams. */
static void
a_standby_with_an_unreplayed_mile_that_the_successor_lacks_does_not_follow(void **unused)
{
    (void)unused;
    begin(5, PLENTY, 0);
    lab.nodes[0].is_start_broken = true;
    lab.nodes[1].pg.is_paused = true;
    (void)crash();
    assert_int_equal(run_until_under_way(), 1);
    lab.nodes[0].mile.fails = MILE_JOB_READ;
    lab.nodes[1].config.is_nofailover = true;
    agent_give_tags(&lab.nodes[1]);
    (void)run_until_primary();
    assert_int_equal(lab_primary(&lab), 2);
    lab.nodes[0].is_start_broken = false;
    assert_true(lab_run_until_healthy(&lab, 2, 30000));
}

static void
a_server_that_runs_again_has_no_end_to_offer(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 0);
    lab_power_off(&lab, 0);
    cut_streams(false);
    lab_power_on(&lab, 0); /* it offers until it has its lease again */
    (void)run_until_primary();
    assert_int_equal(lab_primary(&lab), 0);
    assert_true(lab_run_until_healthy(&lab, 0, 10000));
    cut_streams(true);
    lab_run(&lab, 1000);
    const uint64_t end = crash();

    (void)run_until_primary();
    assert_nothing_lost(end);
}

static void
an_agent_whose_stop_was_not_clean_stays_for_the_mile(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 0);
    lab_stop(&lab, 0);
    while (lab.nodes[0].pg.op != PG_OP_STOP_FAST) {
        lab_run(&lab, 1);
    }
    const uint64_t end = crash();

    assert_in_range(run_until_primary(), 0, 900);
    assert_nothing_lost(end);
    lab_run(&lab, 500);
    assert_false(lab.nodes[0].is_on);
}

static void
a_standby_that_missed_the_end_of_a_clean_stop_gets_it(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 0);
    lab_stop(&lab, 0);
    while (lab.nodes[0].pg.run != PG_RUN_STOPPED) {
        lab_run(&lab, 1);
    }
    (void)run_until_under_way();
    lab.sim->delay_max = 50 * SIM_MS; /* the rest takes more than a second */
    (void)run_until_primary();
    assert_nothing_lost(lab.nodes[0].pg.lsn);
}

static void
a_witness_gets_no_wal(void **unused)
{
    (void)unused;
    begin(3, PLENTY, 0);
    lab.nodes[0].is_start_broken = true;
    lab.nodes[1].mile.hangs = true;
    const uint64_t end = crash();

    lab_run(&lab, 500);
    for (uint8_t kind = MEMBER_DATABASE; kind <= MEMBER_WITNESS; kind++) {
        static struct core core;
        static struct effect_list fx;
        const struct message m = {.type = MESSAGE_MILE_ASK,
                                  .mile_ask = {1, lab.nodes[2].core.durable.id, end - 8, end}};
        const struct event e = {.message = {.from = lab_address(&lab, 2), .message = &m}};

        core = lab.nodes[0].core;
        core.state.members[2].kind = kind;
        fx.n = 0;
        mile_on_message(&core, &fx, &e);
        assert_int_equal(fx.n, kind == MEMBER_DATABASE);
    }
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_successor_gets_what_no_standby_had_and_the_old_primary_needs_no_rewind),
        TEST(a_failover_in_which_nothing_is_missing_takes_no_longer),
        TEST(turned_off_it_carries_nothing),
        TEST(what_is_beyond_the_bytes_is_left_said_and_rewound),
        TEST(after_a_disk_that_hangs_or_fails_the_old_server_recovers_or_is_given_up),
        TEST(the_dead_server_is_not_started_during_a_long_mile),
        TEST(a_mile_that_makes_progress_is_not_cut_off),
        TEST(max_lag_judges_what_is_missing_after_the_mile),
        TEST(another_successor_gets_it_too),
        TEST(the_promotion_waits_for_the_replay_of_the_mile),
        TEST(a_standby_with_an_unreplayed_mile_that_the_successor_lacks_does_not_follow),
        TEST(a_server_that_runs_again_has_no_end_to_offer),
        TEST(an_agent_whose_stop_was_not_clean_stays_for_the_mile),
        TEST(a_standby_that_missed_the_end_of_a_clean_stop_gets_it),
        TEST(a_witness_gets_no_wal),
        TEST(a_primary_that_returns_later_is_rewound_only_with_wal_beyond_the_fork),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
