/*
 * Goal:   somebody else's word about whom commits wait for withdraws the guarantee in that moment;
 *         it stands again when standbys have what was acknowledged meanwhile, and not before.
 * Method: n1 holds, n2 and n3 are waited for, one must confirm; looks at its server, one by one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/replication/rules_sync.h"
#include "agent/core/view/view.h"
#include "store/state/sync.h"
#include "tests/unit/core/core_scenes.h"

static struct core core;
static struct effect_list fx;

static void
begin(uint8_t mode)
{
    struct state *s = &core.state;

    scene_healthy(&core, 0);
    s->declaration.sync = core.config.declaration.sync = mode;
    core.sync.told.version = 1;
    if (mode != SYNC_OFF) {
        s->sync_set = sync_bit(s, s->members[1].id) | sync_bit(s, s->members[2].id);
        s->sync_count = 1;
        s->sync_epoch = 3;
        core.sync.told.count = 1;
        core.sync.told.n = 2;
        SCENE_TEXT(core.sync.told.address[0], SCENE_IPS[1]);
        SCENE_TEXT(core.sync.told.address[1], SCENE_IPS[2]);
    }
}

/* What the server has on its disk, and how far its standbys are. */
static uint8_t
look(uint8_t override, uint64_t lsn, uint64_t n2, uint64_t n3)
{
    struct pg_sync seen = {.override = override, .version = 1, .lsn = lsn, .n = 2};

    SCENE_TEXT(seen.standbys[0].address, SCENE_IPS[1]);
    SCENE_TEXT(seen.standbys[1].address, SCENE_IPS[2]);
    seen.standbys[0].flush_lsn = n2;
    seen.standbys[1].flush_lsn = n3;
    fx.n = 0;
    sync_on_facts(&core, &seen);
    rules_sync(&core, &fx);
    return core.sync.phase;
}

static void
another_rule_withdraws_the_guarantee_until_standbys_have_what_it_let_through(void **state)
{
    (void)state;
    begin(SYNC_ON);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 100, 100, 100), SYNC_PHASE_HELD);
    assert_int_equal(look(SYNC_OVERRIDE_NAMES, 200, 100, 100), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NAMES, 300, 300, 300), SYNC_PHASE_FOREIGN);
    /* The first look may have begun before the own rule was in force. */
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 400, 400, 400), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 500, 499, 400), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 600, 499, 499), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 700, 499, 500), SYNC_PHASE_HELD);
    /* What was acknowledged before all that is still found by any election. */
    assert_int_equal(core.state.sync_count, 1);
    assert_false(core.proposer.is_busy);
}

static void
a_second_change_begins_the_wait_again(void **state)
{
    (void)state;
    begin(SYNC_ON);
    (void)look(SYNC_OVERRIDE_NAMES, 200, 100, 100);
    (void)look(SYNC_OVERRIDE_NONE, 300, 100, 100);
    (void)look(SYNC_OVERRIDE_NONE, 300, 100, 100);
    assert_int_equal(look(SYNC_OVERRIDE_NAMES, 400, 300, 300), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 500, 300, 300), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 500, 300, 300), SYNC_PHASE_FOREIGN);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 500, 500, 300), SYNC_PHASE_HELD);
}

/* Commits may hang by it. */
static void
it_is_said_where_commits_wait_for_nobody_too(void **state)
{
    (void)state;
    begin(SYNC_OFF);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 100, 0, 0), SYNC_PHASE_NONE);
    assert_int_equal(look(SYNC_OVERRIDE_NAMES, 100, 0, 0), SYNC_PHASE_FOREIGN);
    (void)look(SYNC_OVERRIDE_NONE, 100, 0, 0);
    assert_int_equal(look(SYNC_OVERRIDE_NONE, 100, 0, 0), SYNC_PHASE_NONE);
}

/* That one may last: who is waited for still follows who is there. */
static void
a_synchronous_commit_that_waits_for_nobody_is_said_and_holds_up_no_change(void **state)
{
    const struct pg_sync alone = {.override = SYNC_OVERRIDE_COMMIT, .version = 1, .lsn = 200};

    (void)state;
    begin(SYNC_ON);
    assert_int_equal(look(SYNC_OVERRIDE_COMMIT, 100, 100, 100), SYNC_PHASE_UNASKED);
    core.now.ms += 10000;
    core.lease.deadline.ms += 10000;
    fx.n = 0;
    sync_on_facts(&core, &alone);
    rules_sync(&core, &fx);
    assert_int_equal(core.sync.phase, SYNC_PHASE_UNASKED);
    assert_true(core.proposer.is_busy && core.proposer.command.type == COMMAND_SYNC);
}

/* The log can hold what this member never proposed. Its server ends, for it let commits pass that
 * an election could miss now; the agent does not. */
static void
a_record_that_somebody_else_made_ends_the_server_alone(void **state)
{
    (void)state;
    begin(SYNC_ON);
    (void)look(SYNC_OVERRIDE_NONE, 100, 100, 100);
    assert_false(core.server.is_killing);
    core.state.sync_count = 2;
    core.state.sync_epoch++;
    core.sync.asked_epoch = core.state.sync_epoch;
    (void)look(SYNC_OVERRIDE_NONE, 100, 100, 100);
    assert_true(core.server.is_killing);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            another_rule_withdraws_the_guarantee_until_standbys_have_what_it_let_through),
        cmocka_unit_test(a_second_change_begins_the_wait_again),
        cmocka_unit_test(it_is_said_where_commits_wait_for_nobody_too),
        cmocka_unit_test(a_synchronous_commit_that_waits_for_nobody_is_said_and_holds_up_no_change),
        cmocka_unit_test(a_record_that_somebody_else_made_ends_the_server_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
