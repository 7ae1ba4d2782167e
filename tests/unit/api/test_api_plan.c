/*
 * Goal:   POST /hawser/plan answers with what the governor would do, takes only what the request
 *         itself takes, and changes nothing.
 * Method: the scenes of the governor's test; answers are compared with tests/golden/, from which
 *         the test of hactl reads them. `test_api_plan --rewrite` writes those anew.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <jansson.h>

#include "agent/api/api.h"
#include "tests/unit/core/governor_scenes.h"
#include "tests/unit/golden.h"

static struct core core;

static struct api_answer
post(enum http_method method, const char *body)
{
    const struct api_view view = {.core = &core, .now = core.now, .wall_ms = SCENE_WALL_MS};
    const struct http_request request = {.method = method,
                                         .path = "/hawser/plan",
                                         .query = "",
                                         .body = body,
                                         .body_len = strlen(body)};
    struct api_answer answer;

    assert_true(api_is_change(&request)); /* hence signed */
    api_plan(&view, &request, &answer);
    return answer;
}

static void
the_answer_is_the_governors(void **state)
{
    static const struct {
        void (*set)(struct core *core);
        const char *body;
        const char *golden;
    } rows[] = {
        {all_is_well, "{\"primary\": \"10.0.0.1\", \"anew\": true}", "plan_nothing.json"},
        {all_is_well, "{\"primary\": \"10.0.0.2\", \"anew\": true}", "plan_switchover.json"},
        {lost_under_declared, "{\"primary\": \"10.0.0.3\"}", "plan_failover.json"},
        {lost_and_paused, "{\"request\": \"resume\"}", "plan_resume.json"},
        {lost_and_one_of_the_set_is_away, "{\"primary\": \"10.0.0.2\"}", "plan_waits.json"},
    };
    static struct core before;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        struct api_answer answer;
        json_t *json;
        char *text;

        scene_healthy(&core, N2);
        rows[i].set(&core);
        before = core;
        answer = post(HTTP_METHOD_POST, rows[i].body);
        assert_memory_equal(&core, &before, sizeof core);
        assert_int_equal(answer.http.status, 200);
        json = json_loads(answer.http.body, 0, NULL);
        text = json_dumps(json, JSON_INDENT(2));
        golden_check(rows[i].golden, text);
        free(text);
        json_decref(json);
        api_answer_free(&answer);
    }
}

static void
what_cannot_be_planned_is_refused_and_told_why(void **state)
{
    static const struct {
        enum http_method method;
        const char *body;
        int status;
        const char *why;
    } rows[] = {
        {HTTP_METHOD_POST, "", 400, "the request body must be"},
        {HTTP_METHOD_POST, "[]", 400, "the request body must be"},
        {HTTP_METHOD_POST, "{}", 400, "the request body must be"},
        {HTTP_METHOD_POST, "{\"request\": \"restart\"}", 400, "the request body must be"},
        {HTTP_METHOD_POST, "{\"request\": 7}", 400, "the request body must be"},
        {HTTP_METHOD_POST, "{\"request\": \"pause\", \"primary\": \"10.0.0.2\"}", 400, "body"},
        {HTTP_METHOD_POST,
         "{\"primary\": \"10.0.0.2\", \"force\": true}",
         400,
         "the request body must be"},
        {HTTP_METHOD_POST, "{\"primary\": \"10.0.0.7\"}", 422, "not a member"},
        {HTTP_METHOD_POST, "{\"primary\": \"10.0.0.9\"}", 422, "witness"},
        {HTTP_METHOD_PUT, "{\"primary\": \"10.0.0.2\"}", 405, "POST"},
    };
    struct api_answer answer;

    (void)state;
    scene_healthy(&core, N2);
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        answer = post(rows[i].method, rows[i].body);
        assert_int_equal(answer.http.status, rows[i].status);
        assert_non_null(strstr(answer.http.body, rows[i].why));
        api_answer_free(&answer);
    }
    scene_healthy(&core, N1); /* does not lead Raft */
    answer = post(HTTP_METHOD_POST, "{\"primary\": \"10.0.0.3\"}");
    assert_int_equal(answer.http.status, 503);
    assert_non_null(strstr(answer.http.body, "send this request to 10.0.0.2"));
    api_answer_free(&answer);
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_answer_is_the_governors),
        cmocka_unit_test(what_cannot_be_planned_is_refused_and_told_why),
    };

    golden_init(argc, argv);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
