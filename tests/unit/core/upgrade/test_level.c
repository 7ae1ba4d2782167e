/*
 * Goal:   a level is in force only when every member speaks it, is never lowered, and what lies
 *         above this program's levels is refused, never guessed at.
 * Method: commands on a founded state; the governor's rule over a healthy picture in which members
 *         run other versions. The governor can raise nothing where there is one level only, so its
 *         tests run in a build with -Dtest_next_level.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/bootstrap/rules_found.h"
#include "agent/core/failover/governor.h"
#include "base/level.h"
#include "store/commands/apply.h"
#include "store/commands/snapshot.h"
#include "tests/unit/core/governor_scenes.h"

#define NEXT (LEVEL_CURRENT + 1)

static struct core core;
static struct effect_list fx;

static int
apply(uint8_t type, uint8_t value)
{
    struct command c = {.type = type};

    if (type == COMMAND_LEVEL) {
        c.to_level = value;
    } else {
        c.level_wish = value;
    }
    return apply_command(&core.state, &c);
}

static int
register_with(unsigned i, uint8_t level)
{
    struct member *m = &core.state.members[i];
    struct command c = {.type = COMMAND_REGISTER};

    m->nonce = m->nonce == 0 ? i + 1 : m->nonce;
    memcpy(c.member_register.address, m->address, sizeof m->address);
    c.member_register.nonce = m->nonce;
    c.member_register.level = level;
    return apply_command(&core.state, &c);
}

static void
a_level_waits_for_the_last_member(void **unused)
{
    (void)unused;
    scene_healthy(&core, N2);
    for (unsigned i = N1; i <= W; i++) {
        assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_EREFUSED);
        assert_int_equal(register_with(i, NEXT), HA_OK);
    }
    core.state.members[N3].level = 0; /* in its place comes one that has not said a word yet */
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_EREFUSED);
    assert_int_equal(register_with(N3, NEXT), HA_OK);
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_OK);
    assert_int_equal(core.state.level, NEXT);
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_EREFUSED);
    assert_int_equal(apply(COMMAND_LEVEL, LEVEL_CURRENT), HA_EREFUSED);
    assert_int_equal(register_with(N1, LEVEL_CURRENT), HA_EREFUSED); /* the way back is closed */
    assert_int_equal(core.state.members[N1].level, NEXT);
}

static void
a_member_may_go_back_until_then(void **unused)
{
    (void)unused;
    scene_healthy(&core, N2);
    for (unsigned i = N1; i <= W; i++) {
        assert_int_equal(register_with(i, NEXT), HA_OK);
    }
    assert_int_equal(register_with(N3, LEVEL_CURRENT), HA_OK);
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_EREFUSED);
}

static void
an_operator_keeps_the_way_back_open(void **unused)
{
    (void)unused;
    scene_healthy(&core, N2);
    for (unsigned i = N1; i <= W; i++) {
        assert_int_equal(register_with(i, NEXT), HA_OK);
    }
    assert_int_equal(apply(COMMAND_LEVEL_WISH, LEVEL_WISH_COUNT), HA_EREFUSED);
    assert_int_equal(apply(COMMAND_LEVEL_WISH, LEVEL_WISH_HELD), HA_OK);
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_EREFUSED);
    assert_int_equal(apply(COMMAND_LEVEL_WISH, LEVEL_WISH_NOW), HA_OK);
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_OK);
    assert_int_equal(core.state.level_wish, LEVEL_WISH_AUTO);
}

static void
a_release_does_not_outlast_its_update(void **unused)
{
    (void)unused;
    scene_healthy(&core, N2);
    assert_int_equal(apply(COMMAND_LEVEL_WISH, LEVEL_WISH_NOW), HA_OK);
    assert_int_equal(core.state.level_wish, LEVEL_WISH_AUTO);
    assert_int_equal(register_with(N3, NEXT), HA_OK);
    assert_int_equal(apply(COMMAND_LEVEL_WISH, LEVEL_WISH_NOW), HA_OK);
    assert_int_equal(core.state.level_wish, LEVEL_WISH_NOW);
    assert_int_equal(register_with(N3, LEVEL_CURRENT), HA_OK);
    assert_int_equal(core.state.level_wish, LEVEL_WISH_AUTO);
}

static void
a_cluster_remembers_the_release_that_it_came_from(void **unused)
{
    static const struct {
        uint8_t levels[3];
        uint8_t came_from;
    } ways[] = {
        {{LEVEL_POSITION, LEVEL_CURRENT}, LEVEL_POSITION},
        {{LEVEL_POSITION, LEVEL_CONSENT, LEVEL_CURRENT}, LEVEL_CONSENT},
        {{LEVEL_CONSENT, LEVEL_ORIGIN, LEVEL_CURRENT}, LEVEL_CONSENT},
        {{LEVEL_ORIGIN, LEVEL_CURRENT}, LEVEL_ORIGIN},
        {{LEVEL_CURRENT}, 0},
    };
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    static struct state back;

    (void)unused;
    for (size_t w = 0; w < sizeof ways / sizeof ways[0]; w++) {
        scene_healthy(&core, N2);
        core.state.level = ways[w].levels[0];
        for (unsigned i = N1; i <= W; i++) {
            assert_int_equal(register_with(i, NEXT), HA_OK);
        }
        for (size_t k = 1; k < 3 && ways[w].levels[k] != 0; k++) {
            assert_int_equal(apply(COMMAND_LEVEL, ways[w].levels[k]), HA_OK);
        }
        const size_t len = snapshot_encode(&core.state, bytes, sizeof bytes);

        assert_int_equal(snapshot_decode(&back, bytes, len), HA_OK);
        assert_int_equal(back.came_from, ways[w].came_from);
    }
}

/* Both are in the replicated state: a version that computes others has a different one. */
static void
digests_and_ids_are_those_of_level_1(void **unused)
{
    char text[64];

    (void)unused;
    scene_healthy(&core, N2);
    (void)snprintf(text,
                   sizeof text,
                   "%016llx %016llx",
                   (unsigned long long)declaration_digest(&core.state.declaration),
                   (unsigned long long)member_id("10.0.0.1", 1));
    assert_string_equal(text, "c31f73d94c587724 0459e52f2fbd59a8");
}

/* What this program does not speak says so: HA_EVERSION, and the level. */
static void
what_is_above_this_program_is_named(void **unused)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    struct command c = {.type = COMMAND_LEVEL, .to_level = LEVEL_HIGHEST + 1};
    struct command back;
    size_t len = command_encode(&c, LEVEL_CURRENT, bytes, sizeof bytes);

    (void)unused;
    assert_int_equal(command_decode(&back, bytes, len), HA_EVERSION);
    assert_int_equal(back.level, LEVEL_HIGHEST + 1);
    c = (struct command){.type = COMMAND_PAUSE};
    len = command_encode(&c, LEVEL_CURRENT, bytes, sizeof bytes);
    assert_int_equal(command_decode(&back, bytes, len), HA_OK);
    bytes[0] = LEVEL_HIGHEST + 7;
    assert_int_equal(command_decode(&back, bytes, len), HA_EVERSION);
    assert_int_equal(back.level, LEVEL_HIGHEST + 7);
}

/* An empty member finds the cluster, and that it could not read what is said there. */
static void
a_program_that_is_too_old_does_not_join(void **unused)
{
    struct peer_view *p;

    (void)unused;
    scene_healthy(&core, N3);
    core.durable = (struct durable){.nonce = 5, .boots = 1};
    core.durable_saved = core.durable;
    p = scene_peer(&core, N1);
    p->has_answered = true;
    p->answered_at = core.now;
    p->answer.cluster_id = core.state.cluster_id;
    p->answer.your_nonce = core.durable.nonce;
    p->answer.your_id = core.state.members[N3].id;
    p->answer.level = LEVEL_HIGHEST + 1;
    memcpy(p->answer.version, "9.1", 4);
    fx.n = 0;
    rules_found(&core, &fx);
    assert_int_equal(core.rule, RULE_TOO_OLD);
    assert_non_null(strstr(core.why, "runs Hawser 9.1, but this is " HAWSER_VERSION));
    assert_int_equal(core.durable.id, 0);
    p->answer.level = LEVEL_HIGHEST;
    rules_found(&core, &fx);
    assert_int_equal(core.durable.id, core.state.members[N3].id);
}

#ifdef HA_TEST_NEXT_LEVEL
#define PAUSE_MS 5000

/* All of the healthy picture run the next version. n2 leads Raft. */
static void
begin_updated(void)
{
    scene_healthy(&core, N2);
    core.config.level_pause_ms = PAUSE_MS;
    core.status.level_highest = NEXT;
    for (unsigned i = N1; i <= W; i++) {
        core.state.members[i].level = NEXT;
        if (i != N2) {
            scene_peer(&core, i)->status.level_highest = NEXT;
        }
    }
}

static uint8_t
raised_after(int64_t ms)
{
    uint8_t level = 0;

    fx.n = 0;
    core.now = mono_add(core.now, ms);
    for (unsigned i = N1; i <= W; i++) {
        if (i != N2 && scene_peer(&core, i)->is_heard) {
            scene_peer(&core, i)->heard_at = core.now;
        }
    }
    governor_step(&core, &fx);
    for (size_t i = 0; i < fx.n; i++) {
        if (fx.at[i].type == EFFECT_PROPOSE && fx.at[i].propose.type == COMMAND_LEVEL) {
            level = fx.at[i].propose.to_level;
        }
    }
    return level;
}

static void
the_leader_raises_after_a_pause(void **unused)
{
    (void)unused;
    begin_updated();
    assert_int_equal(raised_after(0), 0);
    assert_int_equal(raised_after(PAUSE_MS - 1), 0);
    assert_int_equal(raised_after(1), NEXT);
}

static void
the_pause_begins_again_with_each_leadership(void **unused)
{
    (void)unused;
    begin_updated();
    assert_int_equal(raised_after(0), 0);
    core.leader_since = mono_add(core.now, PAUSE_MS);
    assert_int_equal(raised_after(PAUSE_MS), 0);
    assert_int_equal(raised_after(PAUSE_MS), NEXT);
}

static void
an_absent_or_older_member_holds_it_back(void **unused)
{
    (void)unused;
    begin_updated();
    assert_int_equal(raised_after(0), 0);
    scene_peer(&core, N3)->is_heard = false;
    assert_int_equal(raised_after(PAUSE_MS), 0);
    scene_peer(&core, N3)->is_heard = true;
    scene_peer(&core, N3)->status.level_highest = LEVEL_CURRENT; /* it went back a moment ago */
    assert_int_equal(raised_after(PAUSE_MS), 0);
    scene_peer(&core, N3)->status.level_highest = NEXT;
    assert_int_equal(raised_after(0), 0); /* the pause begins anew */
    assert_int_equal(raised_after(PAUSE_MS), NEXT);
}

static void
a_person_decides_when(void **unused)
{
    (void)unused;
    begin_updated();
    core.state.level_wish = LEVEL_WISH_NOW;
    assert_int_equal(raised_after(0), NEXT);
    begin_updated();
    core.state.level_wish = LEVEL_WISH_HELD;
    assert_int_equal(raised_after(0), 0);
    assert_int_equal(raised_after(10 * PAUSE_MS), 0);
}

/* Two versions in one group: each reads the other's snapshot while the lower level is in force. */
static void
a_snapshot_has_the_form_of_the_level_in_force(void **unused)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    static struct state back;
    size_t len;

    (void)unused;
    begin_updated();
    len = snapshot_encode(&core.state, bytes, sizeof bytes);
    level_pretend(LEVEL_CURRENT);
    assert_int_equal(snapshot_decode(&back, bytes, len), HA_OK);
    level_pretend(NEXT);
    assert_int_equal(apply(COMMAND_LEVEL, NEXT), HA_OK);
    core.state.next_said = 7;
    len = snapshot_encode(&core.state, bytes, sizeof bytes);
    assert_int_equal(snapshot_decode(&back, bytes, len), HA_OK);
    assert_int_equal(back.next_said, 7);
    level_pretend(LEVEL_CURRENT);
    assert_int_equal(snapshot_decode(&back, bytes, len), HA_EVERSION);
    level_pretend(NEXT);
}
#endif

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_level_waits_for_the_last_member),
        cmocka_unit_test(a_member_may_go_back_until_then),
        cmocka_unit_test(a_cluster_remembers_the_release_that_it_came_from),
        cmocka_unit_test(an_operator_keeps_the_way_back_open),
        cmocka_unit_test(a_release_does_not_outlast_its_update),
        cmocka_unit_test(digests_and_ids_are_those_of_level_1),
        cmocka_unit_test(what_is_above_this_program_is_named),
        cmocka_unit_test(a_program_that_is_too_old_does_not_join),
#ifdef HA_TEST_NEXT_LEVEL
        cmocka_unit_test(the_leader_raises_after_a_pause),
        cmocka_unit_test(the_pause_begins_again_with_each_leadership),
        cmocka_unit_test(an_absent_or_older_member_holds_it_back),
        cmocka_unit_test(a_person_decides_when),
        cmocka_unit_test(a_snapshot_has_the_form_of_the_level_in_force),
#endif
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
