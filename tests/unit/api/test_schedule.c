/*
 * Goal:   a schedule happens once whoever leads Raft at each step, never early, and never silently
 *         not at all.
 * Method: pictures of a core (core_scenes.h) with a document, at the moments that a real cluster
 *         passes too quickly or reaches after ten minutes. tests/cluster/api has the ordinary
 *         course.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/metrics/api_metrics.h"
#include "agent/api/schedule/schedule_change.h"
#include "agent/core/schedule/schedule_step.h"
#include "base/system/timestamp.h"
#include "tests/unit/core/core_scenes.h"

#define AT_S ((int64_t)(SCENE_WALL_MS / 1000))
#define LATE_S (SCHEDULE_GRACE_S + 1)

static struct core core;
static struct document doc;
static struct schedule_memory memory;

/* n1 is the primary, and n2 leads Raft. `self` counts from 0. */
static void
look_from(unsigned self)
{
    scene_healthy(&core, self);
    memset(&memory, 0, sizeof memory);
}

static void
store(const struct schedule *s)
{
    assert_int_equal(schedule_store(&doc, s, NULL), HA_OK);
}

static void
add(enum schedule_action action, const char *member, const char *candidate)
{
    struct schedule s = {.action = action, .at_s = AT_S};

    SCENE_TEXT(s.member, member);
    SCENE_TEXT(s.candidate, candidate);
    store(&s);
}

static struct api_view
view_after(int64_t seconds)
{
    return (struct api_view){.core = &core,
                             .now = core.now,
                             .wall_ms = (uint64_t)(AT_S + seconds) * 1000,
                             .document = &doc};
}

/* Checks the step at that time after the schedule's, and commits it. */
static struct schedule
expect(int64_t seconds, unsigned kind, const char *why)
{
    const struct api_view view = view_after(seconds);
    struct picture p;

    picture_make(&p, &view);
    const struct schedule_step step = schedule_step_of(&p, &doc, view.server.version, &memory);

    assert_int_equal(step.kind, kind);
    if (kind != SCHEDULE_STEP_NONE &&
        (strstr(step.schedule.why, why) == NULL || (why[0] == 0) != (step.schedule.why[0] == 0))) {
        fail_msg("\"%s\", not \"%s\"", step.schedule.why, why);
    }
    if (kind == SCHEDULE_STEP_RECORD) {
        store(&step.schedule);
    } else if (kind == SCHEDULE_STEP_REMOVE) {
        schedule_remove(&doc, &step.schedule);
    }
    return step.schedule;
}

static int
empty(void **state)
{
    (void)state;
    memset(&doc, 0, sizeof doc);
    return 0;
}

static void
every_leader_of_raft_goes_on_where_the_last_one_died(void **state)
{
    (void)state;
    add(SCHEDULE_SWITCHOVER, SCENE_IPS[0], SCENE_IPS[2]);
    look_from(2);
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    look_from(1);
    (void)expect(-1, SCHEDULE_STEP_NONE, "");
    assert_int_equal(expect(0, SCHEDULE_STEP_RECORD, "").phase, SCHEDULE_BEGUN);
    look_from(1); /* one that knows nothing but the log */
    assert_string_equal(expect(1, SCHEDULE_STEP_DECLARE, "").candidate, SCENE_IPS[2]);
    memory.declared_at_s = AT_S;
    (void)expect(1, SCHEDULE_STEP_NONE, "");
    look_from(1);
    core.state.generation++;
    SCENE_TEXT(core.state.declaration.primary, SCENE_IPS[2]);
    (void)expect(2, SCHEDULE_STEP_NONE, "");
    scene_reign(&core.state, 3, 2, 3, "handover");
    scene_peer(&core, 2)->status.pg.is_in_recovery = false;
    scene_peer(&core, 2)->status.lease_left_ms = 1700;
    (void)expect(3, SCHEDULE_STEP_REMOVE, "");
    assert_int_equal(doc.len, 0);
}

static void
an_operator_who_declares_meanwhile_is_not_overruled(void **state)
{
    (void)state;
    add(SCHEDULE_SWITCHOVER, SCENE_IPS[0], "");
    look_from(1);
    assert_string_equal(expect(0, SCHEDULE_STEP_RECORD, "").candidate, SCENE_IPS[1]);
    core.state.generation++;
    (void)expect(1, SCHEDULE_STEP_RECORD, "was chosen as the primary in the meantime");
    add(SCHEDULE_SWITCHOVER, SCENE_IPS[2], SCENE_IPS[1]);
    (void)expect(0, SCHEDULE_STEP_REMOVE, "another member is already the primary");
}

static void
a_switchover_that_is_put_off_for_too_long_is_taken_back(void **state)
{
    (void)state;
    add(SCHEDULE_SWITCHOVER, SCENE_IPS[0], SCENE_IPS[2]);
    look_from(1);
    (void)expect(0, SCHEDULE_STEP_RECORD, "");
    core.state.generation++;
    SCENE_TEXT(core.state.declaration.primary, SCENE_IPS[2]);
    (void)expect(SCHEDULE_GRACE_S, SCHEDULE_STEP_NONE, "");
    assert_string_equal(expect(LATE_S, SCHEDULE_STEP_DECLARE, "").candidate, SCENE_IPS[0]);
    core.state.generation++;
    SCENE_TEXT(core.state.declaration.primary, SCENE_IPS[0]);
    (void)expect(LATE_S, SCHEDULE_STEP_RECORD, "the primary has not changed");
}

static void
a_member_that_does_not_come_back_stops_the_other_restarts(void **state)
{
    struct schedule failed = {.action = SCHEDULE_RESTART, .at_s = AT_S, .phase = SCHEDULE_MISSED};

    (void)state;
    SCENE_TEXT(failed.member, SCENE_IPS[2]);
    SCENE_TEXT(failed.why, "it hangs");
    store(&failed);
    add(SCHEDULE_RESTART, SCENE_IPS[0], "");
    look_from(0);
    scene_peer(&core, 2)->status.pg.run = PG_RUN_STOPPED;
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    (void)expect(LATE_S, SCHEDULE_STEP_RECORD, "did not come back");
}

static void
what_cannot_begin_waits_and_is_then_reported(void **state)
{
    struct picture p;

    (void)state;
    add(SCHEDULE_SWITCHOVER, "", SCENE_IPS[2]);
    look_from(1);
    scene_peer(&core, 2)->status.is_nofailover = true;
    (void)expect(SCHEDULE_GRACE_S, SCHEDULE_STEP_NONE, "");
    (void)expect(LATE_S, SCHEDULE_STEP_RECORD, "n3 could not take over");
    look_from(1);
    (void)expect(LATE_S, SCHEDULE_STEP_NONE, "");
    const struct api_view view = view_after(LATE_S);

    picture_make(&p, &view);
    char *metrics = api_metrics_text(&p);

    assert_non_null(strstr(metrics, "hawser_schedules_missed{scope=\"hawser\",name=\"n2\"} 1\n"));
    free(metrics);
    add(SCHEDULE_SWITCHOVER, "", SCENE_IPS[2]);
    (void)expect(LATE_S, SCHEDULE_STEP_RECORD, "within ten minutes");
    add(SCHEDULE_SWITCHOVER, "", SCENE_IPS[2]);
    core.state.is_paused = true;
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    (void)expect(LATE_S, SCHEDULE_STEP_RECORD, "paused");
    add(SCHEDULE_RESTART, "10.0.0.77", "");
    (void)expect(LATE_S, SCHEDULE_STEP_RECORD, "did not respond");
}

static void
a_restart_is_asked_for_only_by_the_process_that_has_begun_it(void **state)
{
    (void)state;
    add(SCHEDULE_RESTART, SCENE_IPS[2], "");
    look_from(2);
    (void)expect(0, SCHEDULE_STEP_RECORD, "");
    (void)expect(0, SCHEDULE_STEP_RESTART, "");
    memory = (struct schedule_memory){.restarted_at_s = AT_S, .is_restarting = true};
    (void)expect(LATE_S, SCHEDULE_STEP_NONE, "");
    memory.is_restarting = false;
    (void)err_set(&memory.restart, HA_ETIMEOUT, "it hangs");
    (void)expect(1, SCHEDULE_STEP_RECORD, "it hangs");

    add(SCHEDULE_RESTART, SCENE_IPS[2], "");
    look_from(2);
    (void)expect(0, SCHEDULE_STEP_RECORD, "");
    core.durable.boots++;
    core.state.document_version++; /* its remembered document is outdated */
    (void)expect(1, SCHEDULE_STEP_NONE, "");
    core.state.document_version--;
    (void)expect(1, SCHEDULE_STEP_REMOVE, "together with its agent");
}

static void
restarts_take_turns_and_the_primary_is_the_last(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        add(SCHEDULE_RESTART, SCENE_IPS[i], "");
    }
    look_from(0);
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    look_from(2);
    const struct schedule begun = expect(0, SCHEDULE_STEP_RECORD, "");

    look_from(1);
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    schedule_remove(&doc, &begun);
    look_from(0);
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    scene_peer(&core, 1)->status.pg.run = PG_RUN_STARTING; /* it holds nobody up */
    (void)expect(0, SCHEDULE_STEP_RECORD, "");
}

static void
check_change(const struct schedule_change *change, bool was_proposed, int status)
{
    static struct document copy;
    const struct api_view view = view_after(0);
    struct api_answer answer = {0};

    copy = doc;
    assert_int_equal(schedule_change_make(&view, change, was_proposed, &copy, &answer),
                     status == 0);
    assert_int_equal(answer.http.status, status);
    api_answer_free(&answer);
}

static void
a_flush_and_a_second_try_come_too_late_for_what_has_begun(void **state)
{
    const struct schedule_change flush = schedule_change_flush(SCHEDULE_SWITCHOVER, "");
    const struct schedule_change again = {.kind = SCHEDULE_ADD, .schedule.at_s = AT_S};

    (void)state;
    look_from(1);
    check_change(&flush, false, 404);
    check_change(&again, true, 504);
    add(SCHEDULE_SWITCHOVER, "", SCENE_IPS[2]);
    check_change(&flush, false, 0);
    (void)expect(0, SCHEDULE_STEP_RECORD, "");
    check_change(&flush, true, 409);
    core.raft.leader = 0;
    check_change(&flush, false, 503);
}

static void
times_are_iso_8601(void **state)
{
    static const struct {
        const char *text;
        int64_t seconds; /* -1 = refused */
    } ROWS[] = {{"1970-01-02T00:00Z", 86400},
                {"1970-01-02 01:00:07+01:00", 86407},
                {"1970-01-01T19:00:00.000-0500", 86400},
                {"1970-01-02T00:00:00.000001 UTC", 86401},
                {"2027-02-30T00:00Z", -1},
                {"2027-01-01T24:00Z", -1},
                {"2027-01-01", -1},
                {"2027-01-01T00:00Z or so", -1},
                {"9999-01-01T00:00Z", -1},
                {"", -1}};
    int64_t seconds = 0;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const enum timestamp_kind kind = timestamp_parse(ROWS[i].text, &seconds);

        assert_int_equal(kind, ROWS[i].seconds < 0 ? TIMESTAMP_INVALID : TIMESTAMP_ZONED);
        assert_true(kind == TIMESTAMP_INVALID || seconds == ROWS[i].seconds);
    }
    assert_int_equal(timestamp_parse("2027-01-01T00:00", &seconds), TIMESTAMP_LOCAL);
}

static void
a_restart_waits_while_another_member_is_replaced(void **state)
{
    (void)state;
    add(SCHEDULE_RESTART, SCENE_IPS[1], "");
    look_from(1);
    scene_peer(&core, 2)->status.is_stopping = true;
    (void)expect(0, SCHEDULE_STEP_NONE, "");
    scene_peer(&core, 2)->status.is_stopping = false;
    assert_int_equal(expect(1, SCHEDULE_STEP_RECORD, "").phase, SCHEDULE_BEGUN);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_restart_waits_while_another_member_is_replaced, empty),
        cmocka_unit_test_setup(every_leader_of_raft_goes_on_where_the_last_one_died, empty),
        cmocka_unit_test_setup(an_operator_who_declares_meanwhile_is_not_overruled, empty),
        cmocka_unit_test_setup(what_cannot_begin_waits_and_is_then_reported, empty),
        cmocka_unit_test_setup(a_switchover_that_is_put_off_for_too_long_is_taken_back, empty),
        cmocka_unit_test_setup(a_member_that_does_not_come_back_stops_the_other_restarts, empty),
        cmocka_unit_test_setup(a_restart_is_asked_for_only_by_the_process_that_has_begun_it, empty),
        cmocka_unit_test_setup(restarts_take_turns_and_the_primary_is_the_last, empty),
        cmocka_unit_test_setup(a_flush_and_a_second_try_come_too_late_for_what_has_begun, empty),
        cmocka_unit_test(times_are_iso_8601),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
