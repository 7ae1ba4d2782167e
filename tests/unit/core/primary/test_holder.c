/*
 * Goal:   a holder that was started again starts its PostgreSQL as a primary only when it knows the
 *         newest record of whom commits wait for, whatever it remembers of the log; one that cannot
 *         start it gives the reign up when another is declared.
 * Method: n1 of a healthy cluster with a lease and a stopped server, one step.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/core.h"
#include "agent/core/lease/rules_lease.h"
#include "agent/core/primary/rules_holder.h"
#include "agent/core/switchover/rules_stop.h"
#include "agent/core/view/effects.h"
#include "agent/core/view/proposer.h"
#include "agent/core/view/server.h"
#include "agent/core/view/view.h"
#include "base/err.h"
#include "store/commands/apply.h"
#include "store/state/sync.h"
#include "tests/unit/core/governor_scenes.h"

static struct core core;
static struct effect_list fx;

static void
begin(void)
{
    scene_healthy(&core, N1);
    core.lease.reign = core.state.reign;
    core.lease.deadline = mono_ms(core.now.ms + 1700);
    core.durable.opened_reign = core.durable_saved.opened_reign = core.state.reign;
    core.durable.boots = core.durable_saved.boots = 5;
    core.seq = core.durable.boots << 32;
    core.state.members[N1].nonce = 100;
    core.state.members[N1].last_counter = 4ULL << 32 | 9; /* before this start */
    core.pg.run = PG_RUN_STOPPED;
    core.pg.data = PG_DATA_PRIMARY;
    core.pg.control_timeline = core.state.timeline;
    core.pg.lineage = core.state.lineage;
}

static bool
starts(void)
{
    fx.n = 0;
    holder_step(&core, &fx);
    for (uint32_t i = 0; i < fx.n; i++) {
        if (fx.at[i].type == EFFECT_PG && fx.at[i].pg.op == PG_OP_START_PRIMARY) {
            return true;
        }
    }
    return false;
}

static void
log_takes_proposal(void)
{
    core.state.members[N1].last_counter = core.proposer.command.counter;
    proposer_on_done(&core, &fx, core.proposer.command.counter, HA_OK);
}

static void
begin_spoken(void)
{
    begin();
    core.proposer.taken_counter = core.state.members[N1].last_counter = ++core.seq;
}

/* Its memory, and its environment, may be of a time when commits waited for nobody. */
static void
it_starts_when_the_log_has_answered_it(void **state)
{
    (void)state;
    begin();
    assert_false(starts());
    assert_true(core.proposer.is_busy && core.proposer.command.type == COMMAND_REGISTER);
    assert_int_equal(core.rule, 319);
    log_takes_proposal();
    assert_true(starts());
    assert_int_equal(core.rule, 321);
}

/* A machine that was put back to a snapshot counts the same start twice. */
static void
an_entry_of_a_lost_run_is_no_answer(void **state)
{
    (void)state;
    begin();
    core.state.members[N1].last_counter = 5ULL << 32 | 1;
    assert_false(starts());
    proposer_on_done(&core, &fx, core.proposer.command.counter, HA_EREFUSED);
    assert_false(starts());
    core.now = mono_add(core.now, 1000);
    core.state.members[N1].last_counter = 5ULL << 32 | 700;
    assert_false(starts());
    proposer_on_done(&core, &fx, core.proposer.command.counter, HA_OK);
    assert_false(starts()); /* the leader has the entry, and this member has not applied it */
    core.state.members[N1].last_counter = core.proposer.command.counter;
    assert_true(starts());
}

/* A state directory of earlier, or somebody who spoke in its name: it would be refused for ever. */
static void
it_goes_on_behind_counters_that_it_has_not_used(void **state)
{
    static const uint64_t known[] = {7ULL << 32 | 5, INT64_MAX, UINT64_MAX};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(known); i++) {
        struct member *self = &core.state.members[N1];

        begin();
        self->last_counter = known[i];
        core.raft.leader = core.durable.id;
        assert_false(starts());
        assert_int_equal(apply_command(&core.state, &core.proposer.command), HA_OK);
        assert_int_equal(self->last_counter, core.proposer.command.counter);
        log_takes_proposal();
        assert_true(starts());
    }
}

/* A memory of the moment before the first opening names no system and no record. */
static void
a_memory_of_before_the_opening_is_no_leave(void **state)
{
    (void)state;
    begin();
    core.state.sysid = 0;
    core.state.is_opened = false;
    core.state.opened_reign = 0;
    assert_false(starts());
    assert_int_equal(core.rule, 319);
    log_takes_proposal();
    assert_true(starts());
}

/* The agent is told to end while its server is being started: no process is there yet, but soon
 * will be. It ends first, then the reign is given back (INV-5). */
static void
a_server_that_is_being_started_ends_before_its_reign(void **state)
{
    (void)state;
    begin();
    core.state.declaration.failover = FAILOVER_AUTO;
    core.pg.is_shut_down = true;
    core.server.op = PG_OP_START_PRIMARY;
    fx.n = 0;
    stop_begin(&core, &fx, 0, false);
    stop_step(&core, &fx);
    assert_true(core.server.is_killing);
    assert_int_equal(core.vacate.reign, 0);
    server_on_done(&core, &fx, HA_ECANCELED);
    stop_step(&core, &fx);
    assert_int_equal(core.vacate.reign, core.state.reign);
}

static bool
is_page_set(void)
{
    bool is_set = false;

    fx.n = 0;
    rules_lease(&core, &fx);
    for (uint32_t i = 0; i < fx.n; i++) {
        is_set = is_set || (fx.at[i].type == EFFECT_LEASE && fx.at[i].lease.deadline.ms != 0);
    }
    return is_set;
}

/* The shell revokes the lease page with each kill: a server that is started before the page is live
 * again would be a primary without a lease. */
static void
after_a_kill_the_lease_page_is_live_again(void **state)
{
    struct lease_request rq = {.seq = 7, .lease_ms = 2000};
    struct lease_grant grant = {.seq = 7};

    (void)state;
    begin();
    core.pg.run = PG_RUN_UP;
    rq.reign = grant.reign = core.state.reign;
    rq.members_generation = core.durable.opened_generation = core.state.members_generation;
    core.durable_saved.opened_generation = core.durable.opened_generation;
    lease_ask(&core.lease, &rq, core.now);
    for (unsigned i = N1; i <= N3; i++) {
        grant.grantor = core.state.members[i].id;
        assert_true(lease_note_grant(&core.lease, &grant));
    }
    rules_lease(&core, &fx);
    fx.n = 0;
    effect_pg_kill(&core, &fx, "test");
    core.lease.deadline = mono_ms(core.now.ms + 100);
    assert_false(is_page_set()); /* not while it may still write */
    core.server.is_killing = false;
    assert_true(is_page_set());
    assert_false(is_page_set());
}

/* A copy was due when the primary was lost, and this one took over all the same: its data are the
 * cluster's now, and worth no copy when it follows another one day. */
static void
who_was_appointed_needs_no_copy_any_more(void **state)
{
    static struct state next;
    struct event e = {.type = EVENT_STATE, .state.state = &next};

    (void)state;
    begin();
    core.state.holder = core.state.members[N2].id;
    core.rebuild.machine.state = REBUILD_DUE;
    core.rebuild.is_wished = true;
    next = core.state;
    next.reign++;
    e.state.index = core.state_index + 1;
    e.now = core.now;
    next.holder = core.state.members[N3].id;
    decide_step(&core, &e, &fx);
    assert_true(core.rebuild.machine.state == REBUILD_DUE);
    next.reign++;
    next.holder = core.durable.id;
    decide_step(&core, &e, &fx);
    assert_false(core.rebuild.machine.state == REBUILD_DUE || core.rebuild.is_wished);
}

/* Promoted, but not on record yet, and its server does not start any more. */
static void
begin_unopened(uint64_t set, uint8_t count)
{
    struct state *s = &core.state;

    begin_spoken();
    s->reign++;
    s->is_opened = false;
    s->sync_set = set;
    s->sync_count = count;
    core.lease.reign = core.durable.opened_reign = core.durable_saved.opened_reign = s->reign;
    core.pg.control_timeline = state_next_timeline(s);
    core.pg.fork_lsn = 0x5000000;
    core.pg.lineage = lineage_extend(s->lineage, s->timeline, core.pg.fork_lsn);
    core.server.start_failures = START_FAILURES_MAX;
    SCENE_TEXT(core.server.start_why, "could not open file \"x\"");
}

/* Its data would be none of the cluster's without the reign, and the others wait for its word. */
static void
who_alone_has_all_commits_keeps_its_unopened_reign(void **state)
{
    uint64_t all = 0;

    (void)state;
    begin();
    for (unsigned i = N1; i <= N3; i++) {
        all |= sync_bit(&core.state, core.state.members[i].id);
    }
    begin_unopened(sync_bit(&core.state, core.state.members[N1].id), 1);
    assert_true(starts());
    assert_int_equal(core.vacate.reign, 0);
    assert_int_equal(core.rule, 329);
    assert_string_equal(core.why, "PostgreSQL does not start: could not open file \"x\"");
    begin_unopened(all, 2);
    assert_false(starts());
    assert_int_equal(core.vacate.reign, core.state.reign);
}

/* Under `declared` a person's word is the only way to another primary: it must work. */
static void
a_server_that_cannot_start_gives_way_to_the_declared_one(void **state)
{
    static const struct {
        uint8_t data;
        const char *declared;
        bool gives_up;
    } ROWS[] = {
        {PG_DATA_DAMAGED, "10.0.0.1", false},
        {PG_DATA_DAMAGED, "10.0.0.2", true},
        {PG_DATA_PRIMARY, "10.0.0.1", false},
        {PG_DATA_PRIMARY, "10.0.0.2", true},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        begin_spoken();
        core.state.declaration.failover = FAILOVER_DECLARED;
        core.pg.data = ROWS[i].data;
        core.server.start_failures = 3;
        SCENE_TEXT(core.state.declaration.primary, ROWS[i].declared);
        (void)starts();
        if ((core.durable.released_reign == core.state.reign) != ROWS[i].gives_up) {
            fail_msg("row %zu: rule %u, %s", i, core.rule, core.why);
        }
    }
}

static void
a_standby_of_another_history_is_not_promoted(void **state)
{
    (void)state;
    begin();
    core.state.is_opened = false;
    core.pg.run = PG_RUN_UP;
    core.pg.is_in_recovery = true;
    core.pg.lineage++;
    assert_false(starts());
    assert_int_equal(core.rule, RULE_NOT_PROMOTED);
    assert_true(core.server.is_killing);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_starts_when_the_log_has_answered_it),
        cmocka_unit_test(an_entry_of_a_lost_run_is_no_answer),
        cmocka_unit_test(it_goes_on_behind_counters_that_it_has_not_used),
        cmocka_unit_test(a_memory_of_before_the_opening_is_no_leave),
        cmocka_unit_test(after_a_kill_the_lease_page_is_live_again),
        cmocka_unit_test(a_server_that_is_being_started_ends_before_its_reign),
        cmocka_unit_test(who_was_appointed_needs_no_copy_any_more),
        cmocka_unit_test(who_alone_has_all_commits_keeps_its_unopened_reign),
        cmocka_unit_test(a_server_that_cannot_start_gives_way_to_the_declared_one),
        cmocka_unit_test(a_standby_of_another_history_is_not_promoted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
