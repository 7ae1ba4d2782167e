/*
 * Goal:   backups are made when they are due, by one member, and no failure stays silent or is
 *         repeated without a pause.
 * Method: pictures of a primary's core (core_scenes.h) over days. tests/cluster/backup has real
 *         ones.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/backup/backup_json.h"
#include "agent/api/schedule/schedule.h"
#include "agent/core/backup/backup_step.h"
#include "base/reason.h"
#include "tests/unit/core/core_scenes.h"

#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define MIDNIGHT_S (20000 * DAY_S)

static const struct backup_plan PLAN = {
    .every_s = DAY_S, .at_s = 2 * HOUR_S, .full_every_s = 7 * DAY_S};
static struct core core;
static struct backup_record record;
static struct backup_primary me;

/* The job that there is at that time after a midnight. The record passes through a document. */
static int64_t
lead(int64_t at_s)
{
    static struct document doc;
    const struct api_view view = {
        .core = &core, .now = core.now, .wall_ms = (uint64_t)(MIDNIGHT_S + at_s) * 1000};
    struct document_entry entry;
    struct picture p;

    picture_make(&p, &view);
    backup_lead(&p, &me, &record);
    assert_int_equal(backup_record_store(&doc, &record, NULL), HA_OK);
    backup_record_read(&doc, &record);
    for (size_t at = 0; document_next(&doc, &at, &entry);) {
        assert_true(schedule_is_entry(&entry));
    }
    return record.job.kind;
}

static enum reason
refusal_of(struct backup_record copy, enum backup_kind kind)
{
    struct err err = {0};

    (void)backup_ask(&copy, kind, &err);
    return reason_of(&err);
}

static void
finish(int64_t at_s, enum backup_outcome outcome)
{
    char longest[2 * BACKUP_TEXT_MAX] = "\n\xff";

    memset(longest + 2, '"', sizeof longest - 3);
    backup_finish(&record, outcome, "n", longest, MIDNIGHT_S + at_s);
}

static bool
runs_on_primary(void)
{
    return strcmp(record.job.runner, core.config.address) == 0;
}

static int
after_first_backup(void **state)
{
    (void)state;
    scene_healthy(&core, 0);
    for (size_t i = 0; i < core.n_peers; i++) {
        core.peers[i].status.level_highest = LEVEL_CURRENT;
    }
    memset(&record, 0, sizeof record);
    me = (struct backup_primary){&PLAN, "/backups", "/data", "/run", false, 0};
    assert_int_equal(lead(3 * HOUR_S), BACKUP_INIT);
    assert_true(runs_on_primary());
    finish(3 * HOUR_S, BACKUP_DONE);
    return 0;
}

static void
each_night_has_one_backup_and_each_week_a_full_one(void **state)
{
    (void)state;
    for (int64_t day = 1; day <= 15; day++) {
        const int64_t at_s = day * DAY_S + 2 * HOUR_S;

        assert_int_equal(lead(at_s - 1), BACKUP_NONE);
        assert_int_equal(lead(at_s), day % 7 == 0 ? BACKUP_FULL : BACKUP_INCR);
        assert_false(runs_on_primary());
        finish(at_s + 5 * HOUR_S, BACKUP_DONE);
        assert_int_equal(lead(at_s + 5 * HOUR_S), BACKUP_NONE);
    }
}

static void
a_job_moves_only_with_its_runner_or_its_reign(void **state)
{
    (void)state;
    assert_int_equal(backup_ask(&record, BACKUP_DRILL, NULL), HA_OK);
    assert_int_equal(refusal_of(record, BACKUP_FULL), REASON_JOB_RUNNING);
    (void)lead(4 * HOUR_S);
    const int64_t attempt = record.job.attempt;

    (void)lead(2 * DAY_S);
    assert_int_equal(record.job.attempt, attempt);
    record.job.reign--;
    assert_int_equal(lead(2 * DAY_S), BACKUP_DRILL);
    assert_int_equal(record.job.attempt, attempt + 1);
    me.is_runner_lost = true;
    for (size_t i = 0; i < core.n_peers; i++) {
        core.peers[i].status.delay_ms = 1000;
    }
    (void)lead(2 * DAY_S);
    assert_true(runs_on_primary());
}

static void
a_job_leaves_a_standby_with_damaged_data(void **state)
{
    (void)state;
    assert_int_equal(backup_ask(&record, BACKUP_FULL, NULL), HA_OK);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_FULL);
    assert_false(runs_on_primary());
    me.is_runner_lost = true;
    for (size_t i = 0; i < core.n_peers; i++) {
        core.peers[i].status.pg.damage[0] = '?';
    }
    (void)lead(4 * HOUR_S);
    assert_true(runs_on_primary());
}

static void
a_damaged_primary_leaves_its_job_to_a_sound_standby(void **state)
{
    (void)state;
    me.plan = &(struct backup_plan){.is_primary_only = true};
    core.pg.damage[0] = '?';
    assert_int_equal(backup_ask(&record, BACKUP_FULL, NULL), HA_OK);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_FULL);
    assert_false(runs_on_primary());
}

static void
failures_are_repeated_by_the_primary_and_then_after_growing_pauses(void **state)
{
    int64_t at_s = 2 * DAY_S;

    (void)state;
    (void)lead(at_s);
    finish(at_s, BACKUP_FAILED);
    assert_int_equal(lead(at_s), BACKUP_INCR);
    assert_true(runs_on_primary());
    me.plan = &(struct backup_plan){.is_primary_only = true};
    for (int64_t i = 1; i < 10; i++) {
        finish(at_s, BACKUP_FAILED);
        at_s += 60 << (i < 6 ? i : 6);
        assert_int_equal(lead(at_s - 1), BACKUP_NONE);
        assert_int_equal(lead(at_s), BACKUP_INCR);
    }
    assert_int_equal(record.results[TOPIC_BACKUP].good_s, MIDNIGHT_S + 3 * HOUR_S);
}

static void
a_backup_of_damaged_pages_is_reported_and_not_repeated(void **state)
{
    (void)state;
    assert_int_equal(lead(8 * DAY_S), BACKUP_FULL);
    finish(8 * DAY_S, BACKUP_SUSPECT);
    assert_int_equal(record.results[TOPIC_VERIFY].n_failures, 1);
    assert_int_equal(lead(8 * DAY_S + HOUR_S), BACKUP_NONE);
}

static void
an_inherited_hole_is_followed_by_one_backup(void **state)
{
    (void)state;
    core.pg.has_archive_hole = true;
    record.reign--;
    assert_int_equal(lead(4 * HOUR_S), BACKUP_INCR);
    finish(4 * HOUR_S, BACKUP_DONE);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_NONE);
}

static void
a_hole_stays_on_record_until_the_primary_that_has_its_mark_loses_it(void **state)
{
    const struct {
        uint32_t timeline;
        bool has_read_marks;
        bool has_hole;
        int64_t recorded;
    } STEPS[] = {{2, true, true, 2},
                 {2, false, false, 2}, /* a restart */
                 {3, true, false, 2},  /* the next primary, before it has made its mark */
                 {3, true, true, 3},
                 {3, true, false, 0}};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(STEPS); i++) {
        core.state.timeline = STEPS[i].timeline;
        core.pg.unarchived.lsn = STEPS[i].has_read_marks;
        core.pg.has_archive_hole = STEPS[i].has_hole;
        (void)lead(4 * HOUR_S);
        assert_int_equal(record.hole_timeline, STEPS[i].recorded);
    }
}

static void
another_system_or_repository_begins_with_a_full_backup(void **state)
{
    (void)state;
    core.state.sysid = UINT64_MAX - 1;
    assert_int_equal(lead(4 * HOUR_S), BACKUP_INIT);
    finish(4 * HOUR_S, BACKUP_DONE);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_NONE);
    me.repository = "/other";
    assert_int_equal(lead(4 * HOUR_S), BACKUP_INIT);
    me.repository = "";
    assert_int_equal(lead(9 * DAY_S), BACKUP_NONE);
    assert_int_equal(refusal_of(record, BACKUP_FULL), REASON_NO_REPOSITORY);
}

static void
jobs_wait_until_an_update_has_reached_all_members(void **state)
{
    static const struct backup_plan drilled = {.every_s = DAY_S, .drill_every_s = DAY_S};

    (void)state;
    me.plan = &drilled;
    core.config.backup_sum = 7;
    assert_int_equal(lead(4 * HOUR_S), BACKUP_NONE);
    scene_peer(&core, 2)->status.backup_sum = 7;
    assert_int_equal(lead(4 * HOUR_S), BACKUP_NONE);
    assert_int_equal(lead(DAY_S), BACKUP_NONE);
    scene_peer(&core, 1)->status.backup_sum = 7;
    assert_int_equal(lead(4 * HOUR_S), BACKUP_DRILL);
    assert_false(runs_on_primary());
}

static void
an_operators_job_goes_to_a_member_that_is_updated(void **state)
{
    (void)state;
    core.config.backup_sum = scene_peer(&core, 2)->status.backup_sum = 7;
    assert_int_equal(backup_ask(&record, BACKUP_DRILL, NULL), HA_OK);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_DRILL);
    assert_string_equal(record.job.runner, SCENE_IPS[2]);
}

static void
a_difference_that_lasts_stops_no_backup(void **state)
{
    (void)state;
    core.config.backup_sum = 7;
    core.started_at = mono_add(core.now, -HOUR_S * 1000);
    for (size_t i = 0; i < core.n_peers; i++) {
        core.peers[i].status.uptime_ms = 600000;
    }
    assert_int_equal(lead(DAY_S + 2 * HOUR_S), BACKUP_INCR);
}

static void
dropped_wal_ends_the_range_until_a_later_backup(void **state)
{
    const struct api_view view = {.core = &core, .now = core.now};
    struct picture p;

    (void)state;
    core.state.level = LEVEL_CURRENT;
    picture_make(&p, &view);
    assert_int_equal(backup_drop_wal(&p, &record, NULL), HA_EREFUSED);
    me.stalled_s = MIDNIGHT_S;
    assert_int_equal(backup_ask(&record, BACKUP_FULL, NULL), HA_OK);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_FULL);
    assert_int_equal(backup_drop_wal(&p, &record, NULL), HA_OK);
    assert_int_equal(lead(4 * HOUR_S), BACKUP_NONE);
    me.stalled_s = 0;
    assert_int_equal(lead(5 * HOUR_S), BACKUP_INCR);
    assert_int_equal(backup_range_end_s(&record), MIDNIGHT_S);
    backup_note_range(&record, MIDNIGHT_S + 5 * HOUR_S, 0);
    finish(5 * HOUR_S, BACKUP_DONE);
    assert_int_equal(lead(5 * HOUR_S), BACKUP_NONE);
    assert_int_equal(backup_range_end_s(&record), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(dropped_wal_ends_the_range_until_a_later_backup, after_first_backup),
        cmocka_unit_test_setup(jobs_wait_until_an_update_has_reached_all_members,
                               after_first_backup),
        cmocka_unit_test_setup(an_operators_job_goes_to_a_member_that_is_updated,
                               after_first_backup),
        cmocka_unit_test_setup(a_difference_that_lasts_stops_no_backup, after_first_backup),
        cmocka_unit_test_setup(an_inherited_hole_is_followed_by_one_backup, after_first_backup),
        cmocka_unit_test_setup(a_hole_stays_on_record_until_the_primary_that_has_its_mark_loses_it,
                               after_first_backup),
        cmocka_unit_test_setup(each_night_has_one_backup_and_each_week_a_full_one,
                               after_first_backup),
        cmocka_unit_test_setup(a_job_moves_only_with_its_runner_or_its_reign, after_first_backup),
        cmocka_unit_test_setup(a_job_leaves_a_standby_with_damaged_data, after_first_backup),
        cmocka_unit_test_setup(a_damaged_primary_leaves_its_job_to_a_sound_standby,
                               after_first_backup),
        cmocka_unit_test_setup(failures_are_repeated_by_the_primary_and_then_after_growing_pauses,
                               after_first_backup),
        cmocka_unit_test_setup(a_backup_of_damaged_pages_is_reported_and_not_repeated,
                               after_first_backup),
        cmocka_unit_test_setup(another_system_or_repository_begins_with_a_full_backup,
                               after_first_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
