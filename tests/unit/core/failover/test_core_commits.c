/*
 * Goal:   S2: no acknowledged commit is given up that a reachable member has, and none that nobody
 *         here has beyond what the policy allows. Each wait ends by the command that it names.
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle. Standbys
 *         are kept from streaming, and then the primary or the whole cluster ends.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

#define MAX_LAG 8192
#define LONG_MS 60000

static struct lab lab;

static void
prepare(unsigned n, unsigned n_witnesses, uint8_t sync, uint64_t max_lag)
{
    assert_int_equal(lab.violations, 0);
    lab_init(&lab, n, n_witnesses, FAILOVER_AUTO);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.declaration.max_lag = max_lag;
        lab.nodes[i].config.declaration.sync = sync;
        lab.nodes[i].config.mile_bytes = SIM_MILE_ALL;
        lab.nodes[i].config.mile_ms = 2000;
        lab.nodes[i].config.boot_grace_ms = 15000;
    }
}

static void
start(void)
{
    for (unsigned i = 0; i < lab.sim->n; i++) {
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
begin(unsigned n, unsigned n_witnesses, uint8_t sync, uint64_t max_lag)
{
    prepare(n, n_witnesses, sync, max_lag);
    start();
}

static void
stop(unsigned i)
{
    lab_stop(&lab, i);
    for (unsigned ms = 0; lab.nodes[i].is_on; ms += 10) {
        assert_in_range(ms, 0, LONG_MS);
        lab_run(&lab, 10);
    }
}

/* The newest commit of the first primary. */
static uint64_t
acked(void)
{
    return lab.sim->last_ack[1].lsn;
}

/* Returns where the timeline of the next primary leaves the first one. */
static uint64_t
run_until_successor(void)
{
    for (unsigned ms = 0; ms < LONG_MS; ms += 10) {
        const int p = lab_primary(&lab);

        if (p >= 0 && lab.nodes[p].core.state.opened_reign > 1) {
            return lab.nodes[p].core.state.fork_lsn;
        }
        lab_run(&lab, 10);
    }
    fail_msg("nobody takes over");
    return 0;
}

static void
assert_nothing_lost(void)
{
    const uint64_t fork_lsn = run_until_successor();

    assert_true(fork_lsn >= acked());
    assert_true(lab_run_until_healthy(&lab, -1, LONG_MS));
}

static void
assert_waits(uint16_t rule)
{
    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_primary(&lab), -1);
    assert_int_equal(lab.nodes[lab_leader(&lab)].core.governor_rule, rule);
    assert_true(rule_waits_for_operator(rule));
}

static void
accept_data_of(unsigned i)
{
    struct event e = {.type = EVENT_REQUEST,
                      .request = {.token = 1, .type = REQUEST_ACCEPT, .is_forced = true}};

    agent_give(&lab.nodes[i], &e);
    (void)run_until_successor();
    assert_int_equal(lab_primary(&lab), i);
}

static int
tear_down(void **unused)
{
    const bool is_clean = lab.violations == 0;

    (void)unused;
    lab.violations = 0;
    return is_clean ? 0 : -1;
}

/* ---- the position in the log ---- */

static void
no_restart_forgets_how_far_a_standby_lags(void **unused)
{
    (void)unused;
    for (unsigned is_away = 0; is_away < 2; is_away++) {
        begin(3, 1, SYNC_OFF, MAX_LAG);
        lab.nodes[1].is_stream_cut = true;
        if (is_away) {
            lab_power_off(&lab, 1);
        }
        lab_run(&lab, 12000);
        for (unsigned i = 0; i < 3; i++) {
            lab_power_off(&lab, i);
        }
        lab.nodes[1].is_stream_cut = false;
        lab_power_on(&lab, 1);
        lab_power_on(&lab, 2);
        assert_waits(RULE_LAGS_TOO_MUCH);
        lab_request_declare(&lab, 1, 1);
        assert_true(run_until_successor() < acked());
    }
}

/* As below level 6, or in the moment after that has come into force. */
static void
a_lag_that_nobody_knows_is_too_much(void **unused)
{
    (void)unused;
    begin(3, 1, SYNC_OFF, MAX_LAG);
    for (unsigned i = 0; i < 3; i++) {
        lab_power_off(&lab, i);
    }
    lab_power_on(&lab, 1);
    lab_power_on(&lab, 2);
    lab_run(&lab, 10000);
    lab.nodes[lab_leader(&lab)].core.state.position.written_lsn = 0;
    assert_waits(RULE_LAG_UNKNOWN);
    lab_request_declare(&lab, 1, 1);
    (void)run_until_successor();
}

static void
a_primary_that_returns_is_not_overtaken_while_it_starts(void **unused)
{
    (void)unused;
    begin(3, 1, SYNC_OFF, MAX_LAG);
    lab.nodes[1].is_stream_cut = true;
    lab.nodes[0].mile.fails = MILE_JOB_READ;
    lab_run(&lab, 12000);
    stop(0);
    lab_run(&lab, 20000);
    lab.nodes[1].is_stream_cut = false;
    lab.nodes[0].start_us = 20000 * SIM_MS;
    lab_power_on(&lab, 0);
    assert_nothing_lost();
}

static void
stop_ahead_of_the_standbys(uint8_t on_stop)
{
    prepare(3, 0, SYNC_OFF, 0);
    lab.nodes[0].config.mile_bytes = 0x200;
    lab.nodes[0].config.on_stop = on_stop;
    start();
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = true;
    lab.nodes[0].mile.fails = MILE_JOB_READ;
    lab_run(&lab, 1000);
    stop(0);
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = false;
}

static void
after_an_orderly_stop_only_a_member_with_the_last_record_takes_over(void **unused)
{
    (void)unused;
    stop_ahead_of_the_standbys(ON_STOP_HANDOVER);
    assert_waits(RULE_LAST_RECORD_MISSING);
    lab_power_on(&lab, 0);
    assert_nothing_lost();

    stop_ahead_of_the_standbys(ON_STOP_STOP);
    assert_waits(RULE_LAST_RECORD_MISSING);
    lab_request_declare(&lab, 1, 1);
    assert_true(run_until_successor() < acked());
}

/* ---- the best copy ---- */

static void
a_cluster_that_was_shut_down_waits_for_its_primary(void **unused)
{
    (void)unused;
    begin(3, 1, SYNC_OFF, 0);
    stop(1);
    lab_run(&lab, 1000);
    stop(0);
    stop(2);
    lab_power_on(&lab, 1);
    lab_power_on(&lab, 2);
    lab_run(&lab, 10000);
    assert_true(lab.sim->has_fired[RULE_BOOT_GRACE]);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, LONG_MS));
    assert_int_equal(lab.nodes[0].core.state.reign, 1);
}

/* Only the third member has the newest commits when the primary is lost. */
static void
lose_primary_behind_the_third(void)
{
    lab.nodes[1].is_stream_cut = true;
    lab_run(&lab, 1000);
    lab.nodes[0].pg.sync.is_closed = true;
    lab_run(&lab, 100);
    lab_power_off(&lab, 0);
    lab.nodes[1].is_stream_cut = false;
}

static void
a_standby_that_is_still_starting_is_waited_for(void **unused)
{
    (void)unused;
    begin(3, 0, SYNC_OFF, 0);
    lose_primary_behind_the_third();
    lab.nodes[2].start_us = 30000 * SIM_MS;
    lab_crash_postgres(&lab, 2);
    assert_nothing_lost();
}

static void
a_standby_that_was_down_before_the_others_got_their_wal_is_not_waited_for(void **unused)
{
    (void)unused;
    begin(3, 0, SYNC_OFF, 0);
    lab.nodes[2].start_us = 50000 * SIM_MS;
    lab_crash_postgres(&lab, 2);
    lab_run(&lab, 3000);
    lab_power_off(&lab, 0);
    lab_run(&lab, 4000);
    assert_int_equal(lab_primary(&lab), 1);
}

static void
a_member_that_may_not_take_over_gives_its_wal(void **unused)
{
    (void)unused;
    prepare(3, 0, SYNC_OFF, 0);
    lab.nodes[2].config.is_nofailover = true;
    start();
    lose_primary_behind_the_third();
    assert_nothing_lost();
    assert_int_equal(lab_primary(&lab), 1);

    prepare(4, 1, SYNC_OFF, 0);
    for (unsigned i = 0; i < 4; i++) {
        lab.nodes[i].config.declaration.members[2].kind = MEMBER_READER;
    }
    start();
    lose_primary_behind_the_third();
    assert_nothing_lost();
}

/* A reader sends its status only to a leader that the reader knows. */
static void
a_new_leader_hears_the_readers_before_it_chooses(void **unused)
{
    (void)unused;
    prepare(4, 1, SYNC_OFF, 0);
    for (unsigned i = 0; i < 4; i++) {
        lab.nodes[i].config.declaration.members[2].kind = MEMBER_READER;
    }
    start();
    lose_primary_behind_the_third();
    const unsigned former = (unsigned)lab_leader(&lab);

    /* The lease ends while the voters have no leader, and the reader misses the election. */
    lab_cut(&lab, former, true);
    lab_run(&lab, 15000);
    lab_cut(&lab, former, false);
    lab_cut(&lab, 2, true);
    for (unsigned ms = 0; lab_leader(&lab) < 0; ms++) {
        assert_in_range(ms, 0, LONG_MS);
        lab_run(&lab, 1);
    }
    lab_run(&lab, 200);
    lab_cut(&lab, 2, false);
    assert_nothing_lost();
}

/* Sessions that turn synchronous_commit off have their commits on whoever was fastest. */
static void
a_reader_gives_its_wal_also_where_commits_are_synchronous(void **unused)
{
    (void)unused;
    for (unsigned is_stuck = 0; is_stuck < 2; is_stuck++) {
        prepare(4, 1, SYNC_QUORUM, 0);
        for (unsigned i = 0; i < 4; i++) {
            lab.nodes[i].config.declaration.members[2].kind = MEMBER_READER;
        }
        start();
        lose_primary_behind_the_third();
        lab.nodes[1].is_stream_cut = is_stuck;
        const uint64_t readers_lsn = lab.nodes[2].pg.lsn;

        assert_true(readers_lsn > lab.nodes[1].pg.lsn);
        for (unsigned ms = 0; lab.nodes[1].core.state.opened_reign == 1; ms += 10) {
            assert_in_range(ms, 0, LONG_MS);
            lab_run(&lab, 10);
        }
        assert_int_equal(lab.nodes[1].core.state.fork_lsn >= readers_lsn, !is_stuck);
    }
}

static void
a_guarantee_that_was_set_aside_spares_no_wait_for_the_best_copy(void **unused)
{
    (void)unused;
    begin(5, 0, SYNC_QUORUM, 0);
    lab.nodes[0].ails[AIL_SYNC_COMMIT] = true;
    lab.nodes[3].is_stream_cut = lab.nodes[4].is_stream_cut = true;
    lose_primary_behind_the_third();
    lab.nodes[3].is_stream_cut = lab.nodes[4].is_stream_cut = false;
    const uint64_t best_lsn = lab.nodes[2].pg.lsn;

    assert_true(best_lsn > lab.nodes[1].pg.lsn);
    lab.nodes[2].start_us = 30000 * SIM_MS;
    lab_crash_postgres(&lab, 2);
    assert_true(run_until_successor() >= best_lsn);
}

static void
only_an_operator_gives_up_wal_that_cannot_be_fetched(void **unused)
{
    (void)unused;
    for (unsigned is_down = 0; is_down < 2; is_down++) {
        prepare(3, 0, SYNC_OFF, 0);
        lab.nodes[2].config.is_nofailover = true;
        start();
        lose_primary_behind_the_third();
        lab.nodes[1].is_stream_cut = !is_down;
        if (is_down) {
            lab.nodes[2].is_start_broken = true;
            lab_crash_postgres(&lab, 2);
        }
        assert_waits(RULE_BEST_COPY_STUCK);
        accept_data_of(1);
    }
}

static void
a_cluster_is_not_founded_on_the_older_of_two_copies(void **unused)
{
    (void)unused;
    begin(3, 0, SYNC_OFF, 0);
    lab_request_declare(&lab, 0, 1);
    assert_true(lab_run_until_healthy(&lab, 1, 20000));
    stop(0);
    lab_run(&lab, 1000);
    stop(2);
    stop(1);
    const struct sim_place newest = {lab.nodes[1].pg.branch, lab.nodes[1].pg.lsn};
    struct sim_pg data[3];
    static struct sim_branch branches[SIM_BRANCHES_MAX];
    const int n_branches = lab.sim->n_branches;

    memcpy(branches, lab.sim->branches, sizeof branches);
    for (unsigned i = 0; i < 3; i++) {
        data[i] = lab.nodes[i].pg;
        data[i].is_pulling = data[i].is_writing = false;
        data[i].sync = (struct sim_sync){0};
        data[i].kill_at = 0;
    }
    prepare(3, 0, SYNC_OFF, 0);
    memcpy(lab.sim->branches, branches, sizeof branches);
    lab.sim->n_branches = n_branches;
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].pg = data[i];
        lab_power_on(&lab, i);
    }
    assert_waits(RULE_NEWER_DATA_ELSEWHERE);
    lab_request_declare(&lab, 0, 1);
    assert_true(lab_run_until_healthy(&lab, 1, 20000));
    assert_true(postgres_is_prefix(
        lab.sim, lab.nodes[0].pg.branch, lab.nodes[0].pg.lsn, newest.branch, newest.lsn));
}

/* ---- the position of an appointment ---- */

static void
a_successor_whose_wal_is_damaged_gives_way(void **unused)
{
    static const uint8_t MODES[] = {SYNC_OFF, SYNC_QUORUM};

    (void)unused;
    for (size_t i = 0; i < 2 * HA_COUNT_OF(MODES); i++) {
        begin(3, 0, MODES[i / 2], 0);
        lab.nodes[1].pg.is_damaged = true;
        lab.nodes[1].pg.is_paused = i % 2 != 0;
        lab_run(&lab, 500);
        lab_crash_postgres(&lab, 0);
        assert_nothing_lost();
        assert_int_equal(lab_primary(&lab), 2);
        assert_true(lab.sim->commits.has_lost_wal);
        assert_true(lab.sim->has_fired[RULE_WAL_ENDS_SHORT]);
        assert_int_equal(lab.sim->n_branches, 2); /* it has never been a primary */
    }
}

static void
no_declaration_gives_up_confirmed_wal_that_is_damaged(void **unused)
{
    (void)unused;
    begin(3, 0, SYNC_QUORUM, 0);
    lab.nodes[2].is_stream_cut = true;
    lab_run(&lab, 500);
    lab.nodes[1].pg.is_damaged = true;
    lab_run(&lab, 500);
    lab_power_off(&lab, 0);
    lab.nodes[2].is_stream_cut = false;
    assert_waits(RULE_CONFIRMED_WAL_LOST);
    lab_request_declare(&lab, 2, 2);
    assert_waits(RULE_CONFIRMED_WAL_LOST);
    accept_data_of(2);
}

/* Nothing but a promotion ends a conflict, so the damage shows only in the fork. */
static void
a_reign_is_not_opened_on_a_short_fork(void **unused)
{
    (void)unused;
    for (unsigned is_synchronous = 0; is_synchronous < 2; is_synchronous++) {
        begin(3, 0, is_synchronous ? SYNC_QUORUM : SYNC_OFF, 0);
        lab.nodes[1].pg.is_damaged = lab.nodes[1].ails[AIL_REPLAY_BLOCKED] = true;
        lab_run(&lab, 500);
        lab_crash_postgres(&lab, 0);
        assert_true(run_until_successor() >= acked());
        assert_int_equal(lab.sim->n_branches, 3);
        assert_int_equal(lab.sim->last_ack[2].lsn, 0);
        assert_true(lab.nodes[1].pg.least_fork_lsn > lab.sim->branches[1].fork);
    }
}

static void
damage_shows_also_where_the_wal_ends_with_a_page(void **unused)
{
    (void)unused;
    begin(3, 1, SYNC_ON, 0);
    lab_power_off(&lab, 0);
    lab.nodes[1].pg.is_damaged = lab.nodes[1].pg.is_torn = true;
    assert_waits(RULE_CONFIRMED_WAL_LOST);
}

/* The oracle fails a stream behind a torn record that was not voided. */
static void
a_torn_record_costs_no_standby_a_restart(void **unused)
{
    (void)unused;
    for (unsigned is_away = 0; is_away < 2; is_away++) {
        begin(5, 0, SYNC_QUORUM, 0);
        lab_power_off(&lab, 0);
        for (unsigned i = 1; i < 5; i++) {
            lab.nodes[i].pg.is_torn = true;
        }
        if (is_away) {
            lab_power_off(&lab, 4);
            (void)run_until_successor();
            lab_power_on(&lab, 4);
        }
        assert_nothing_lost();
        assert_false(lab.sim->has_fired[RULE_STOPS_FOR_REBUILD]);
        assert_false(lab.sim->has_fired[RULE_WAL_ENDS_SHORT]);
    }
}

static void
a_standby_that_does_not_get_over_a_torn_record_is_restarted(void **unused)
{
    (void)unused;
    begin(3, 0, SYNC_OFF, 0);
    lab_power_off(&lab, 0);
    lab.nodes[1].pg.is_torn = lab.nodes[2].pg.is_torn = true;
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = true;
    (void)run_until_successor();
    lab_run(&lab, 5000);
    assert_true(lab.sim->has_fired[RULE_STOPS_FOR_REBUILD]);
}

/* Once the former primary has fetched from the lagging standby, no present member has more. */
static void
no_restart_forgets_that_the_primary_has_lost_wal(void **unused)
{
    (void)unused;
    prepare(3, 0, SYNC_OFF, 0);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.declaration.failover = FAILOVER_DECLARED;
    }
    start();
    const uint64_t kept_lsn = lab.nodes[0].pg.lsn;

    lab_run(&lab, 1000);
    lab.nodes[2].is_stream_cut = true;
    lab_run(&lab, 3000);
    for (unsigned i = 0; i < 3; i++) {
        lab_power_off(&lab, i);
    }
    postgres_lose_wal(&lab.nodes[0], lab.nodes[0].pg.lsn - kept_lsn);
    lab.sim->commits.has_bad_storage = true;
    lab.nodes[2].is_stream_cut = false;
    lab_power_on(&lab, 2);
    for (unsigned i = 0; i < 2; i++) {
        lab_power_off(&lab, 0);
        lab_power_on(&lab, 0);
        assert_waits(RULE_NEEDS_CONSENT);
    }
    lab_power_on(&lab, 1);
    assert_true(lab_run_until_healthy(&lab, 0, LONG_MS));
}

/* ---- synchronous commits ---- */

/* Nobody has run meanwhile who could remember how much the standby had. */
static void
a_standby_that_has_lost_confirmed_wal_is_not_promoted(void **unused)
{
    (void)unused;
    for (unsigned i = 0; i < 4; i++) {
        const bool has_witness = i / 2 != 0;

        begin(3, has_witness, has_witness ? SYNC_ON : SYNC_QUORUM, 0);
        lab.nodes[2].is_stream_cut = true;
        const uint64_t kept_lsn = lab.nodes[1].pg.lsn;

        lab_run(&lab, 4000);
        for (unsigned k = 0; k < 3; k++) {
            lab_power_off(&lab, k);
        }
        postgres_lose_wal(&lab.nodes[1], lab.nodes[1].pg.lsn - kept_lsn);
        lab.nodes[2].is_stream_cut = false;
        lab_power_on(&lab, 1);
        lab_power_on(&lab, 2);
        assert_waits(RULE_CONFIRMED_WAL_LOST);
        if (i % 2 == 0) {
            accept_data_of(1);
        } else {
            lab_power_on(&lab, 0);
            assert_true(lab_run_until_healthy(&lab, -1, LONG_MS));
        }
    }
}

static void
sync_on_without_a_standby_promotes_none(void **unused)
{
    (void)unused;
    for (unsigned is_back = 0; is_back < 2; is_back++) {
        begin(3, 1, SYNC_ON, 0);
        stop(1);
        lab_run(&lab, 6000);
        lab_power_off(&lab, 0);
        lab_power_on(&lab, 1);
        assert_waits(RULE_COMMITTED_ALONE);
        if (is_back) {
            lab_power_on(&lab, 0);
            assert_true(lab_run_until_healthy(&lab, -1, LONG_MS));
            assert_true(lab.nodes[1].pg.lsn >= acked());
        } else {
            accept_data_of(1);
        }
    }
}

static void
a_second_failure_needs_no_operator_where_nothing_is_lost(void **unused)
{
    (void)unused;
    begin(3, 0, SYNC_QUORUM, 0);
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = true;
    lab_run(&lab, 500);
    lab_power_off(&lab, 0);
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = false;
    (void)run_until_successor();
    const int second = lab_primary(&lab);

    lab_run(&lab, 8000);
    lab_power_off(&lab, (unsigned)second);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 3 - second, LONG_MS));
}

static void
remote_apply_does_not_wait_for_ever_for_a_paused_standby(void **unused)
{
    (void)unused;
    for (unsigned awaits_replay = 0; awaits_replay < 2; awaits_replay++) {
        prepare(3, 0, SYNC_ON, 0);
        for (unsigned i = 0; i < 3; i++) {
            lab.nodes[i].config.declaration.sync_count = 2;
        }
        start();
        lab.nodes[0].pg.sync.awaits_replay = awaits_replay;
        lab.nodes[1].pg.is_paused = true;
        lab_run(&lab, 10000);
        assert_int_equal(lab.nodes[0].pg.sync.told.count, awaits_replay ? 1 : 2);
        lab.nodes[0].pg.sync.awaits_replay = false; /* that commit has been released */
        lab_run(&lab, 5000);
        assert_int_equal(lab.nodes[0].pg.sync.told.count, awaits_replay ? 1 : 2);
        lab.nodes[1].pg.is_paused = false;
        lab_run(&lab, 5000);
        assert_int_equal(lab.nodes[0].pg.sync.told.count, 2);
    }
}

/* Its walsender stays, as after a loss of power. Only `on` may go on without it. */
static void
a_standby_that_confirms_nothing_counts_as_away(void **unused)
{
    static const uint8_t MODES[] = {SYNC_ON, SYNC_STRICT, SYNC_QUORUM};

    (void)unused;
    for (size_t i = 0; i < sizeof MODES; i++) {
        begin(3, 1, MODES[i], 0);
        const struct sim_sync *sync = &lab.nodes[0].pg.sync;

        lab.nodes[1].node_frozen_until = lab.sim->now + 12000 * SIM_MS;
        lab_run(&lab, 2500);
        assert_int_equal(sync->told.count, 1);
        lab_run(&lab, 3500);
        const uint64_t version = sync->told.version;

        assert_true(sync->senders[1].is_on);
        assert_int_equal(sync->told.count, MODES[i] != SYNC_ON);
        lab_run(&lab, 5000);
        assert_int_equal(sync->told.version, version);
        lab_run(&lab, 10000);
        assert_int_equal(sync->told.count, 1);
    }
}

/* It loses all links but one at the moment of its appointment. */
static void
a_member_that_gets_no_lease_is_replaced(void **unused)
{
    (void)unused;
    begin(5, 0, SYNC_OFF, 0);
    lab.nodes[0].pg.sync.is_closed = true;
    lab_run(&lab, 5000);
    lab_power_off(&lab, 0);
    for (unsigned ms = 0; lab.nodes[1].core.state.reign == 1; ms++) {
        assert_in_range(ms, 0, LONG_MS);
        lab_run(&lab, 1);
    }
    assert_true(core_is_holder(&lab.nodes[1].core));
    for (int i = 2, kept = lab_leader(&lab) == 1 ? 2 : lab_leader(&lab); i < 5; i++) {
        lab.sim->cut[1][i] = lab.sim->cut[i][1] = i != kept;
    }
    (void)run_until_successor();
    assert_in_range(lab_primary(&lab), 2, 4);
    assert_true(lab.nodes[2].core.state.reign > 2);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(no_restart_forgets_how_far_a_standby_lags),
        TEST(a_lag_that_nobody_knows_is_too_much),
        TEST(a_primary_that_returns_is_not_overtaken_while_it_starts),
        TEST(after_an_orderly_stop_only_a_member_with_the_last_record_takes_over),
        TEST(a_cluster_that_was_shut_down_waits_for_its_primary),
        TEST(a_standby_that_is_still_starting_is_waited_for),
        TEST(a_standby_that_was_down_before_the_others_got_their_wal_is_not_waited_for),
        TEST(a_member_that_may_not_take_over_gives_its_wal),
        TEST(a_new_leader_hears_the_readers_before_it_chooses),
        TEST(a_reader_gives_its_wal_also_where_commits_are_synchronous),
        TEST(a_guarantee_that_was_set_aside_spares_no_wait_for_the_best_copy),
        TEST(only_an_operator_gives_up_wal_that_cannot_be_fetched),
        TEST(a_cluster_is_not_founded_on_the_older_of_two_copies),
        TEST(a_successor_whose_wal_is_damaged_gives_way),
        TEST(no_declaration_gives_up_confirmed_wal_that_is_damaged),
        TEST(a_reign_is_not_opened_on_a_short_fork),
        TEST(damage_shows_also_where_the_wal_ends_with_a_page),
        TEST(a_torn_record_costs_no_standby_a_restart),
        TEST(a_standby_that_does_not_get_over_a_torn_record_is_restarted),
        TEST(no_restart_forgets_that_the_primary_has_lost_wal),
        TEST(a_standby_that_has_lost_confirmed_wal_is_not_promoted),
        TEST(sync_on_without_a_standby_promotes_none),
        TEST(a_second_failure_needs_no_operator_where_nothing_is_lost),
        TEST(remote_apply_does_not_wait_for_ever_for_a_paused_standby),
        TEST(a_standby_that_confirms_nothing_counts_as_away),
        TEST(a_member_that_gets_no_lease_is_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
