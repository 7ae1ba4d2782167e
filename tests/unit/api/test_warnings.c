/*
 * Goal:   each trouble gives one warning, with its code, its member and what to do.
 * Method: the healthy scene with one thing changed about n3.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/warnings.h"
#include "tests/unit/core/core_scenes.h"

static struct core core;

static void
note(char *codes, const json_t *lines, const char *sentence)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const json_t *w = json_array_get(lines, i);
        const size_t len = strlen(codes);

        assert_string_equal(get_text(w, "name"), "n3");
        assert_true(get_text(w, "what")[0] != 0 && get_text(w, sentence)[0] != 0);
        assert_non_null(strchr(get_text(w, "see"), '#'));
        (void)snprintf(codes + len,
                       200 - len,
                       "%s%s/%d",
                       len == 0 ? "" : " ",
                       get_text(w, "code"),
                       (int)json_integer_value(json_object_get(w, "rule")));
    }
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
    const struct api_view view = {.core = &core, .now = core.now, .wall_ms = SCENE_WALL_MS};
    json_t *status = json_object();

    picture_make(&picture, &view);
    warnings_put_status(status, &picture);
    note(codes, json_object_get(status, "alerts"), "title");
    note(codes, json_object_get(status, "drift"), "do");
    json_decref(status);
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
