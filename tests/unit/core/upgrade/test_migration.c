/*
 * Goal:   a state below level 9 is raised by commands that the log accepts, whoever is missing, and
 *         never while an old agent is heard.
 * Method: the leader's step on a healthy picture at level 5; each proposal is applied at once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/upgrade/migration.h"
#include "base/level.h"
#include "store/commands/apply.h"
#include "tests/unit/core/governor_scenes.h"

#define OLD_LEVEL 5
#define GRACE_MS 15000

static struct core core;
static struct effect_list fx;

static int
begin(void **unused)
{
    (void)unused;
    scene_healthy(&core, N2);
    core.state.level = OLD_LEVEL;
    core.config.boot_grace_ms = GRACE_MS;
    core.leader_since = core.now;
    for (unsigned i = N1; i <= W; i++) {
        core.state.members[i].level = OLD_LEVEL;
        core.state.members[i].nonce = 100 + i;
    }
    return 0;
}

/* Returns the level after more steps than a migration needs. */
static uint8_t
migrate(void)
{
    for (int step = 0; step < 10 && migration_is_due(&core); step++) {
        fx.n = 0;
        core.proposer.is_busy = false;
        migration_step(&core, &fx);
        for (size_t i = 0; i < fx.n; i++) {
            if (fx.at[i].type == EFFECT_PROPOSE) {
                assert_int_equal(apply_command(&core.state, &fx.at[i].propose), HA_OK);
            }
        }
    }
    return core.state.level;
}

static void
a_held_level_is_raised_too(void **unused)
{
    (void)unused;
    core.state.level_wish = LEVEL_WISH_HELD;
    assert_int_equal(migrate(), LEVEL_OLDEST_RUN);
    assert_int_equal(core.state.members[N3].nonce, 100 + N3);
}

static void
an_old_agent_is_awaited_for_as_long_as_it_is_heard(void **unused)
{
    (void)unused;
    scene_peer(&core, N1)->status.level_highest = LEVEL_OLDEST_RUN - 1;
    core.leader_since = mono_add(core.now, -GRACE_MS);
    assert_int_equal(migrate(), OLD_LEVEL);
    assert_int_equal(core.rule, RULE_OLD_AGENT_RUNS);
    scene_peer(&core, N1)->status.level_highest = LEVEL_OLDEST_RUN;
    assert_int_equal(migrate(), LEVEL_OLDEST_RUN);
}

static void
a_member_that_has_never_started_is_awaited_only_during_the_grace(void **unused)
{
    (void)unused;
    scene_peer(&core, N3)->is_heard = false;
    core.state.members[N3].nonce = 0;
    core.state.members[N3].level = 0;
    core.leader_since = mono_add(core.now, 1 - GRACE_MS);
    assert_int_equal(migrate(), OLD_LEVEL);
    core.leader_since = mono_add(core.now, -GRACE_MS);
    assert_int_equal(migrate(), LEVEL_OLDEST_RUN);
}

/* No other rule runs that could give it its turn. */
static void
an_agent_that_is_stopped_waits_for_no_turn(void **unused)
{
    (void)unused;
    core.stop.machine.state = STOP_TURN;
    fx.n = 0;
    migration_step(&core, &fx);
    assert_true(core.is_exiting);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_held_level_is_raised_too, begin),
        cmocka_unit_test_setup(an_old_agent_is_awaited_for_as_long_as_it_is_heard, begin),
        cmocka_unit_test_setup(a_member_that_has_never_started_is_awaited_only_during_the_grace,
                               begin),
        cmocka_unit_test_setup(an_agent_that_is_stopped_waits_for_no_turn, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
