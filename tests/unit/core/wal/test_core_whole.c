/*
 * Goal:   while one member has a commit, no loss of WAL on the primary's disk destroys it, and no
 *         timeline gets two histories.
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle. The
 *         primary loses power, and comes back with less WAL or with reset WAL.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

#define LONG_MS 90000
#define LOST_BYTES 0x2000

enum fault { FAULT_NONE, FAULT_LOST_END, FAULT_RESET };

static struct lab lab;

static void
begin_with_witnesses(unsigned n, unsigned n_witnesses, uint8_t failover, uint8_t sync)
{
    assert_int_equal(lab.violations, 0);
    lab_init(&lab, n, n_witnesses, failover);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab.nodes[i].config.mile_bytes = SIM_MILE_ALL;
        lab.nodes[i].config.mile_ms = 2000;
        lab.nodes[i].config.on_stop = ON_STOP_STOP;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
begin(unsigned n, uint8_t failover, uint8_t sync)
{
    begin_with_witnesses(n, 0, failover, sync);
}

/* Returns the newest commit, which every standby that streams has. */
static struct sim_place
fail_primary(enum fault fault)
{
    struct sim_node *primary = &lab.nodes[0];

    primary->pg.sync.is_closed = true;
    lab_run(&lab, 500);
    const struct sim_place last = {primary->pg.branch, primary->pg.lsn};

    lab_power_off(&lab, 0);
    if (fault == FAULT_RESET) {
        postgres_reset_wal(primary, LOST_BYTES);
    } else if (fault != FAULT_NONE) {
        postgres_lose_wal(primary, LOST_BYTES);
    }
    return last;
}

/* No server takes a write without that commit. */
static void
run_until_served(struct sim_place commit)
{
    for (unsigned ms = 0; lab_primary(&lab) < 0; ms += 10) {
        assert_in_range(ms, 0, LONG_MS);
        lab_run(&lab, 10);
    }
    assert_false(commits_lacks(&lab.nodes[lab_primary(&lab)], commit));
}

static void
lose_and_return(uint8_t failover, uint8_t sync, enum fault fault, bool do_all_lose_power)
{
    begin(3, failover, sync);
    const struct sim_place last = fail_primary(fault);

    for (unsigned i = 1; do_all_lose_power && i < 3; i++) {
        lab_power_off(&lab, i);
        lab_power_on(&lab, i);
    }
    lab_power_on(&lab, 0);
    run_until_served(last);
    assert_true(lab_run_until_healthy(&lab, failover == FAILOVER_DECLARED ? 0 : -1, LONG_MS));
    for (unsigned i = 0; i < 3; i++) {
        assert_false(commits_lacks(&lab.nodes[i], last));
    }
}

static void
the_best_copy_wins_without_an_operator(void **unused)
{
    static const uint8_t SYNCS[] = {SYNC_OFF, SYNC_ON, SYNC_QUORUM, SYNC_STRICT};

    (void)unused;
    for (unsigned i = 0; i < HA_COUNT_OF(SYNCS) * 8; i++) {
        lose_and_return((i & 1) != 0 ? FAILOVER_AUTO : FAILOVER_DECLARED,
                        SYNCS[i / 8],
                        (i & 2) != 0 ? FAULT_RESET : FAULT_LOST_END,
                        (i & 4) != 0);
    }
}

static void
a_whole_primary_keeps_its_reign(void **unused)
{
    (void)unused;
    lose_and_return(FAILOVER_DECLARED, SYNC_QUORUM, FAULT_NONE, true);
    assert_int_equal(lab.nodes[0].core.state.reign, 1);
}

static void
a_crash_before_the_first_checkpoint_of_a_timeline_is_no_loss(void **unused)
{
    (void)unused;
    begin(3, FAILOVER_DECLARED, SYNC_OFF);
    lab_request_declare(&lab, 0, 1);
    assert_true(lab_run_until_healthy(&lab, 1, LONG_MS));
    const uint64_t reign = lab.nodes[1].core.state.reign;

    lab_power_off(&lab, 1);
    lab.nodes[1].pg.checkpoint_lsn = lab.nodes[1].core.state.fork_lsn - LOST_BYTES;
    lab_power_on(&lab, 1);
    assert_true(lab_run_until_healthy(&lab, 1, LONG_MS));
    assert_int_equal(lab.nodes[1].core.state.reign, reign);
}

static void
without_the_word_of_a_member_a_new_timeline_begins(void **unused)
{
    (void)unused;
    begin(3, FAILOVER_DECLARED, SYNC_OFF);
    lab_power_off(&lab, 2);
    const struct sim_place last = fail_primary(FAULT_NONE);

    lab_power_on(&lab, 0);
    run_until_served(last);
    assert_int_equal(lab_primary(&lab), 0);
    assert_true(lab.sim->branches[lab.nodes[0].pg.branch].timeline > 1);
}

static void
a_paused_holder_appoints_itself_for_a_new_timeline(void **unused)
{
    (void)unused;
    begin(3, FAILOVER_DECLARED, SYNC_OFF);
    agent_give(
        &lab.nodes[1],
        &(struct event){.type = EVENT_REQUEST, .request = {.type = REQUEST_PAUSE, .token = 1}});
    lab_run(&lab, 1000);
    lab_power_off(&lab, 2);
    const struct sim_place last = fail_primary(FAULT_NONE);

    lab_power_on(&lab, 0);
    run_until_served(last);
    assert_int_equal(lab_primary(&lab), 0);
    assert_int_equal(lab_leader(&lab), 1);
    assert_true(lab.nodes[0].core.state.is_paused);
    assert_true(lab.sim->branches[lab.nodes[0].pg.branch].timeline > 1);
}

static void
an_orderly_stop_on_record_vouches_for_the_data_once(void **unused)
{
    (void)unused;
    begin(3, FAILOVER_DECLARED, SYNC_OFF);
    const struct position *position = &lab.nodes[1].core.state.position;

    lab_stop(&lab, 0);
    lab_run(&lab, 10000);
    assert_false(lab.nodes[0].is_on);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, LONG_MS));
    lab_run(&lab, 3000);
    assert_in_range(position->required_lsn, 1, position->written_lsn - 1);

    lab_power_off(&lab, 2);
    lab_stop(&lab, 0);
    lab_run(&lab, 60000);
    assert_false(lab.nodes[0].is_on);
    lab_power_on(&lab, 0);
    assert_true(lab_run_until_healthy(&lab, 0, LONG_MS));
    assert_int_equal(lab.nodes[0].core.state.reign, 1);
}

/* The absent standby may be the only one that has confirmed the newest commits. */
static void
a_primary_that_has_lost_wal_does_not_answer_for_an_absent_member(void **unused)
{
    (void)unused;
    for (unsigned is_quorum = 0; is_quorum < 2; is_quorum++) {
        begin(3, is_quorum ? FAILOVER_AUTO : FAILOVER_DECLARED, is_quorum ? SYNC_QUORUM : SYNC_OFF);
        const struct sim_place last = fail_primary(FAULT_LOST_END);

        lab_power_off(&lab, 2);
        lab_power_on(&lab, 0);
        lab_run(&lab, LONG_MS);
        assert_int_equal(lab_primary(&lab), -1);
        assert_int_equal(lab.nodes[lab_leader(&lab)].core.governor_rule,
                         is_quorum ? RULE_COMMITS_UNACCOUNTED : RULE_NEEDS_CONSENT);
        lab_power_on(&lab, 2);
        run_until_served(last);
    }
}

static void
auto_does_not_give_up_what_a_primary_committed_alone_and_then_lost(void **unused)
{
    struct event switchover = {
        .type = EVENT_REQUEST,
        .request = {.token = 1, .type = REQUEST_DECLARE, .is_anew = true, .primary = "10.0.0.1"}};

    (void)unused;
    begin_with_witnesses(3, 1, FAILOVER_AUTO, SYNC_ON);
    lab_power_off(&lab, 1);
    lab_run(&lab, 20000);
    (void)fail_primary(FAULT_LOST_END);
    lab_power_on(&lab, 0);
    lab_power_on(&lab, 1);
    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_primary(&lab), -1);
    assert_int_equal(lab.nodes[lab_leader(&lab)].core.governor_rule, RULE_LAST_RECORD_MISSING);
    agent_give(&lab.nodes[0], &switchover);
    assert_true(lab_run_until_healthy(&lab, 0, LONG_MS));
}

/*
 * The log has a position at the end of a page, and the primary's last word is an offer of no more
 * WAL than the standby has. Returns whether the standby takes over.
 */
static bool
follows_a_short_offer(bool reaches_position_torn)
{
    begin_with_witnesses(3, 1, FAILOVER_AUTO, SYNC_ON);
    struct sim_pg *pg = &lab.nodes[0].pg;

    lab.nodes[1].is_stream_cut = true;
    lab_run(&lab, 20000);
    pg->sync.is_closed = true;
    pg->lsn += 2 * PG_LSN_PAGE_BYTES - pg->lsn % PG_LSN_PAGE_BYTES;
    lab_run(&lab, 3000);
    assert_int_equal(lab.nodes[2].core.state.position.written_lsn, pg->lsn);
    lab_power_off(&lab, 0);
    lab_run(&lab, 500);
    const uint64_t end_lsn = lab.nodes[1].pg.lsn;

    if (reaches_position_torn) { /* all that the standby lacks was one record, and no commit */
        lab.sim->last_ack[1].lsn = end_lsn;
        lab.sim->commits.n = 0;
    }
    for (unsigned i = 1; i < 3; i++) {
        struct core *core = &lab.nodes[i].core;

        for (struct peer_view *p = core->peers; p < core->peers + core->n_peers; p++) {
            if (strcmp(p->address, lab_address(&lab, 0)) == 0) {
                p->status.mile_offer.reign = 1;
                p->status.mile_offer.timeline = core->state.timeline;
                p->status.mile_offer.end_lsn = end_lsn;
                p->status.mile_offer.is_final = true;
                p->status.mile_offer.torn_lsn = reaches_position_torn ? pg->lsn : end_lsn;
            }
        }
    }
    lab_run(&lab, LONG_MS);
    return lab_primary(&lab) == 1;
}

/* A machine that was put back offers its old WAL before it learns what is missing. */
static void
only_a_torn_record_excuses_an_offer_that_ends_before_a_recorded_page(void **unused)
{
    (void)unused;
    assert_true(follows_a_short_offer(true));
    assert_false(follows_a_short_offer(false));
}

/* After a power cut a witness remembers nothing of the primary's WAL but what the log has. */
static void
old_data_do_not_go_on_with_witnesses_alone(void **unused)
{
    static const uint8_t SYNCS[] = {SYNC_OFF, SYNC_ON, SYNC_QUORUM, SYNC_STRICT};

    (void)unused;
    for (unsigned i = 0; i < HA_COUNT_OF(SYNCS) * 2; i++) {
        const unsigned n_standbys = 1 + i % 2; /* and as many witnesses */
        const uint8_t sync = SYNCS[i / 2];

        begin_with_witnesses(1 + 2 * n_standbys,
                             n_standbys,
                             sync == SYNC_OFF ? FAILOVER_DECLARED : FAILOVER_AUTO,
                             sync);
        const struct sim_pg snapshot = lab.nodes[0].pg;

        lab_run(&lab, 5000);
        const struct sim_place last = fail_primary(FAULT_NONE);

        for (unsigned k = 1; k < lab.sim->n; k++) {
            lab_power_off(&lab, k);
        }
        postgres_restore(&lab.nodes[0], &snapshot);
        lab.sim->commits.has_lost_wal = true;
        lab_power_on(&lab, 0);
        for (unsigned k = 1 + n_standbys; k < lab.sim->n; k++) {
            lab_power_on(&lab, k);
        }
        lab_run(&lab, LONG_MS);
        assert_int_equal(lab.nodes[0].core.state.timeline, 1);
        assert_int_equal(lab_primary(&lab), -1);
        for (unsigned k = 1; k <= n_standbys; k++) {
            lab_power_on(&lab, k);
        }
        run_until_served(last);
    }
}

static void
a_standby_that_has_lost_wal_does_not_answer_for_the_primary(void **unused)
{
    (void)unused;
    begin(3, FAILOVER_AUTO, SYNC_QUORUM);
    const unsigned leader = (unsigned)lab_leader(&lab);

    lab.nodes[leader].is_stream_cut = true;
    lab_run(&lab, 5000);
    const struct sim_place last = fail_primary(FAULT_NONE);

    lab_power_off(&lab, 3 - leader);
    postgres_lose_wal(&lab.nodes[3 - leader], LOST_BYTES);
    lab_power_on(&lab, 3 - leader);
    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_leader(&lab), leader);
    assert_int_equal(lab.nodes[leader].core.governor_rule, RULE_COMMITS_UNACCOUNTED);
    lab.nodes[leader].is_stream_cut = false;
    lab_power_on(&lab, 0);
    run_until_served(last);
}

static void
of_two_members_the_primary_waits_for_a_standby_that_boots_later(void **unused)
{
    (void)unused;
    begin(2, FAILOVER_DECLARED, SYNC_OFF);
    const struct sim_place last = fail_primary(FAULT_LOST_END);

    lab_power_off(&lab, 1);
    lab_power_on(&lab, 0);
    lab_run(&lab, 10000);
    assert_int_equal(lab_primary(&lab), -1);
    lab_power_on(&lab, 1);
    run_until_served(last);
}

/* The agent ends at once when its successor serves, and so does not remember that timeline. */
static void
the_wal_of_a_successor_is_not_missed(void **unused)
{
    (void)unused;
    begin(5, FAILOVER_AUTO, SYNC_OFF);
    lab.nodes[0].core.config.on_stop = ON_STOP_HANDOVER;
    lab_stop(&lab, 0);
    lab_run(&lab, 5000);
    assert_false(lab.nodes[0].is_on);
    lab.sim->cut[lab_leader(&lab)][0] = 1;
    lab_power_on(&lab, 0);
    lab_run(&lab, 900);
    assert_false(lab.nodes[0].core.state.is_opened);
    assert_int_equal(lab.nodes[0].core.whole.lacking_reign, 0);
}

#define REPLAY_MS 12000

/* Returns shortly before the standbys have replayed their WAL. */
static void
boot_all_with_long_replays(void)
{
    for (unsigned i = 1; i < 3; i++) {
        lab_power_off(&lab, i);
        lab_power_on(&lab, i);
    }
    lab_power_on(&lab, 0);
    for (int64_t ms = 0; ms < REPLAY_MS - 1000; ms += 10) {
        lab_run(&lab, 10);
        for (unsigned i = 1; i < 3; i++) {
            if (lab.nodes[i].pg.op == PG_OP_START_STANDBY) {
                lab_delay_op(&lab, i, REPLAY_MS - ms);
            }
        }
    }
    assert_int_equal(lab.nodes[1].pg.run, PG_RUN_STARTING);
}

static void
only_a_whole_primary_starts_while_the_standbys_replay(void **unused)
{
    (void)unused;
    for (enum fault fault = FAULT_NONE; fault <= FAULT_RESET; fault++) {
        begin(3, FAILOVER_AUTO, SYNC_QUORUM);
        const struct sim_place last = fail_primary(fault);
        const struct sim_pg *pg = &lab.nodes[0].pg;

        boot_all_with_long_replays();
        assert_int_equal(pg->run == PG_RUN_UP && !pg->is_in_recovery, fault == FAULT_NONE);
        run_until_served(last);
    }
}

static void
other_records_are_found_while_the_standbys_replay(void **unused)
{
    (void)unused;
    begin(3, FAILOVER_AUTO, SYNC_QUORUM);
    const struct sim_place last = fail_primary(FAULT_LOST_END);
    struct sim_pg *pg = &lab.nodes[0].pg;

    lab.sim->branches[lab.sim->n_branches] = (struct sim_branch){
        .timeline = 1, .parent = pg->branch, .fork = pg->lsn, .end = last.lsn + LOST_BYTES};
    pg->branch = lab.sim->n_branches++;
    pg->lsn = last.lsn + LOST_BYTES;
    boot_all_with_long_replays();
    assert_int_not_equal(lab.nodes[0].core.durable.parted_lsn, 0);
    run_until_served(last);
}

static int
tear_down(void **unused)
{
    const bool is_clean = lab.violations == 0;

    (void)unused;
    lab.violations = 0;
    return is_clean ? 0 : -1;
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_best_copy_wins_without_an_operator),
        TEST(a_whole_primary_keeps_its_reign),
        TEST(a_crash_before_the_first_checkpoint_of_a_timeline_is_no_loss),
        TEST(without_the_word_of_a_member_a_new_timeline_begins),
        TEST(a_paused_holder_appoints_itself_for_a_new_timeline),
        TEST(an_orderly_stop_on_record_vouches_for_the_data_once),
        TEST(a_primary_that_has_lost_wal_does_not_answer_for_an_absent_member),
        TEST(auto_does_not_give_up_what_a_primary_committed_alone_and_then_lost),
        TEST(only_a_torn_record_excuses_an_offer_that_ends_before_a_recorded_page),
        TEST(old_data_do_not_go_on_with_witnesses_alone),
        TEST(a_standby_that_has_lost_wal_does_not_answer_for_the_primary),
        TEST(of_two_members_the_primary_waits_for_a_standby_that_boots_later),
        TEST(the_wal_of_a_successor_is_not_missed),
        TEST(only_a_whole_primary_starts_while_the_standbys_replay),
        TEST(other_records_are_found_while_the_standbys_replay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
