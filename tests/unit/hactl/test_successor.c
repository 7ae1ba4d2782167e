/*
 * Goal:   all who name a successor for the same occasion name the same member, and a failover puts
 *         the WAL before every wish.
 * Method: one scene of a core, changed row by row. The status, a plan, hactl, schedules, Patroni's
 *         requests and the governor of a stopping primary are asked. tests/api has real servers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/status/api_status.h"
#include "agent/core/failover/governor.h"
#include "agent/core/failover/plan.h"
#include "agent/core/switchover/conditions.h"
#include "tests/unit/core/core_scenes.h"
#include "tools/hactl/status/advice.h"

enum change {
    SAME = 0,
    PRIORITY = 1 << 0, /* n3 has the higher one */
    LESS_WAL = 1 << 1, /* n3 */
    FAR_BEHIND = 1 << 2,
    PAUSED = 1 << 3,
    LACKS_FILES = 1 << 4,
    UNLISTED = 1 << 5,
    TAGGED = 1 << 6,
    N2_DECLARED = 1 << 7, /* and n1 is the primary after a failover */
    N2_LESS_WAL = 1 << 8,
};

static const struct {
    unsigned changes;
    const char *failover;
    const char *switchover;
} ROWS[] = {
    {SAME, "10.0.0.2", "10.0.0.2"},
    {N2_LESS_WAL, "10.0.0.3", "10.0.0.3"},
    {PRIORITY, "10.0.0.3", "10.0.0.3"},
    {PRIORITY | LESS_WAL, "10.0.0.2", "10.0.0.3"},
    {PRIORITY | FAR_BEHIND, "10.0.0.2", "10.0.0.2"},
    {PRIORITY | PAUSED, "10.0.0.3", "10.0.0.2"},
    {PRIORITY | LACKS_FILES, "10.0.0.2", "10.0.0.2"},
    {PRIORITY | UNLISTED, "10.0.0.2", "10.0.0.2"},
    {PRIORITY | TAGGED, "10.0.0.2", "10.0.0.2"},
    {PRIORITY | N2_DECLARED, "10.0.0.2", "10.0.0.2"},
    {N2_DECLARED | N2_LESS_WAL, "10.0.0.3", "10.0.0.2"},
};

static struct core core;

/* As n2 sees it, which leads Raft. */
static void
arrange(unsigned changes)
{
    scene_healthy(&core, 1);
    struct status *n3 = &scene_peer(&core, 2)->status;

    n3->pg = core.pg;
    n3->priority = (changes & PRIORITY) != 0 ? 900 : 0;
    n3->is_nofailover = (changes & TAGGED) != 0;
    n3->pg.replay = (changes & PAUSED) != 0 ? PG_REPLAY_PAUSED : PG_REPLAY_RUNS;
    n3->pg.lsn -= (changes & FAR_BEHIND) != 0 ? 32 << 20 : (changes & LESS_WAL) != 0 ? 16 : 0;
    n3->pg.lsn += (changes & N2_LESS_WAL) != 0 ? 16 : 0;
    n3->pg.replay_lsn = n3->pg.lsn - 32;
    if ((changes & LACKS_FILES) != 0) {
        SCENE_TEXT(n3->pg.lacks, "postgis");
    }
    if ((changes & UNLISTED) != 0) {
        SCENE_TEXT(core.state.declaration.members[2].address, "10.0.0.7");
    }
    if ((changes & N2_DECLARED) != 0) {
        SCENE_TEXT(core.state.declaration.primary, SCENE_IPS[1]);
    }
}

static json_t *
status_of(struct picture *picture)
{
    static struct api_view view;

    view = (struct api_view){.core = &core, .now = core.now};
    picture_make(picture, &view);
    return api_status_json(picture);
}

static void
check(size_t row, const char *who, const char *named, const char *wanted)
{
    if (strcmp(named, wanted) != 0) {
        fail_msg("row %zu: %s names \"%s\", not %s", row, who, named, wanted);
    }
}

static const char *
successor_of_stop(void)
{
    static struct effect_list fx;

    fx.n = 0;
    scene_peer(&core, 0)->status.is_leaving = true;
    governor_step(&core, &fx);
    for (uint32_t i = 0; i < fx.n; i++) {
        if (fx.at[i].type == EFFECT_PROPOSE && fx.at[i].propose.type == COMMAND_HANDOVER) {
            return state_member(&core.state, fx.at[i].propose.handover.to)->address;
        }
    }
    return "";
}

static void
every_planned_switchover_goes_to_the_same_member(void **state)
{
    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct picture picture;

        arrange(ROWS[i].changes);
        json_t *status = status_of(&picture);
        const char *wanted = ROWS[i].switchover;

        assert_int_equal(picture_int(picture_member(status, wanted), "switchover_rank"), 1);
        check(i, "hactl", picture_text(advice_successor(status, true), "address"), wanted);
        check(
            i, "a schedule or Patroni's API", conditions_best_candidate(&picture)->address, wanted);
        check(i, "a stop", successor_of_stop(), wanted);
        json_decref(status);
    }
}

static void
the_governor_appoints_whom_the_status_and_its_advice_name(void **state)
{
    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const char *wanted = ROWS[i].failover;
        struct picture picture;
        struct plan plan;
        char command[64];

        arrange(ROWS[i].changes);
        json_t *status = status_of(&picture);

        assert_int_equal(picture_int(picture_member(status, wanted), "failover_rank"), 1);
        if (picture_bool(status, "readiness.is_ready")) {
            check(i, "the readiness", picture_text(status, "readiness.successor"), wanted);
        }
        json_decref(status);
        core_plan_loss(&core, FAILOVER_AUTO, &plan);
        assert_int_equal(plan.kind, PLAN_FAILOVER);
        check(i, "the governor", state_member(&core.state, plan.successor)->address, wanted);

        scene_peer(&core, 0)->heard_at = mono_ms(SCENE_NOW_MS - 9000);
        core.governor_rule = RULE_PRIMARY_LOST;
        status = status_of(&picture);
        (void)snprintf(command, sizeof command, "hactl switchover %s", wanted);
        check(
            i, "the advice, which the page shows", picture_text(status, "advice.command"), command);
        check(i, "hactl", picture_text(advice_successor(status, false), "address"), wanted);
        json_decref(status);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_planned_switchover_goes_to_the_same_member),
        cmocka_unit_test(the_governor_appoints_whom_the_status_and_its_advice_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
