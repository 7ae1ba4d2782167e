/*
 * Goal:   each trouble gives one warning, with its code, its member and what to do.
 * Method: the healthy scene with one thing changed about n3.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/advice/warnings.h"
#include "tests/unit/core/core_scenes.h"

static struct core core;

static void
note(void *codes, const struct warning *w)
{
    const size_t len = strlen(codes);

    assert_string_equal(w->name, "n3");
    assert_true(w->what[0] != 0 && w->to_do[0] != 0 && strchr(w->see, '#') != NULL);
    (void)snprintf(
        (char *)codes + len, 200 - len, "%s%s/%u", len == 0 ? "" : " ", w->code, w->rule);
}

static struct status *
n3(void)
{
    return &scene_peer(&core, 2)->status;
}

/* "code/rule" of each warning. The scene is healthy again afterwards. */
static void
expect(const char *wanted)
{
    struct picture picture;
    char codes[200] = "";

    picture_of_core(&picture, &core, core.now, SCENE_WALL_MS);
    core_warnings(&(struct warning_sink){&picture, note, codes});
    assert_string_equal(codes, wanted);
    scene_healthy(&core, 1);
}

static void
each_trouble_has_its_code(void **state)
{
    (void)state;
    scene_healthy(&core, 1);
    expect("");
    n3()->declared++;
    expect("environment_differs/0");
    n3()->generation--;
    expect("declaration_behind/0");
    n3()->pg.sysid++;
    expect("foreign_data/0");
    n3()->health = HEALTH_DISK_LOW;
    expect("sick/0");
    n3()->n_stuck = 1;
    expect("stuck/0");
    n3()->rule = RULE_STANDBY_DOES_NOT_START;
    expect("rule/388");
    n3()->id = n3()->cluster_id = core.raft.leader = 0;
    expect("state_lost/0");
    SCENE_TEXT(core.state.expelled[0], SCENE_IPS[2]);
    expect("expelled/0");
}

static void
a_silent_member_is_not_judged_by_its_last_words(void **state)
{
    (void)state;
    scene_healthy(&core, 1);
    n3()->health = HEALTH_HUNG;
    n3()->rule = RULE_STANDBY_DOES_NOT_START;
    scene_peer(&core, 2)->heard_at = mono_ms(SCENE_NOW_MS - 9000);
    expect("");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_trouble_has_its_code),
        cmocka_unit_test(a_silent_member_is_not_judged_by_its_last_words),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
