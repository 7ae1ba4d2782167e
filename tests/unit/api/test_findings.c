/*
 * Goal:   each trouble is a finding of its kind, the verdict follows from the list, and the others'
 *         reports and the gateways' words are taken as docs/guide/notifications.md says.
 * Method: the healthy scene, seen by n2, with one thing changed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/api_json.h"
#include "agent/api/findings/board.h"
#include "agent/api/findings/findings.h"
#include "agent/api/findings/verdict.h"
#include "agent/core/io/outlook.h"
#include "agent/core/io/server_fit.h"
#include "base/level.h"
#include "tests/unit/core/core_scenes.h"

static struct core core;
static struct api_board board;
static struct server_fit fit;

/* The verdict's title, and the codes of all findings but the notes. Valid until the next call. */
static const char *
look(void)
{
    static char seen[400];
    const struct api_view view = {
        .core = &core, .now = core.now, .wall_ms = SCENE_WALL_MS, .board = &board, .fit = &fit};
    struct picture p;

    picture_make(&p, &view);
    json_t *findings = findings_json(&p);
    json_t *verdict = verdict_json(&p, findings);

    (void)snprintf(seen, sizeof seen, "%s:", get_text(verdict, "title"));
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *f = json_array_get(findings, i);

        if (strcmp(get_text(f, "severity"), "note") != 0) {
            (void)snprintf(seen + strlen(seen),
                           sizeof seen - strlen(seen),
                           " %s%s%s",
                           get_text(f, "code"),
                           get_text(f, "last_known")[0] != 0 ? "(old)" : "",
                           get_text(f, "cause")[0] != 0 ? "(hidden)" : "");
        }
    }
    json_decref(verdict);
    json_decref(board.before);
    board.before = findings;
    return seen;
}

static int
set_up(void **state)
{
    (void)state;
    json_decref(board.reports);
    json_decref(board.mutes);
    json_decref(board.before);
    scene_healthy(&core, 1);
    fit = (struct server_fit){0};
    board = (struct api_board){.reports = json_object(), .mutes = json_object()};
    gateway_primary_follow(&board.primary, core.state.reign, mono_add(core.now, -60000));
    return 0;
}

static void
the_verdict_follows_from_the_findings(void **state)
{
    (void)state;
    assert_string_equal(look(), "Healthy:");
    scene_peer(&core, 0)->status.rule = RULE_WRAPAROUND_STOP;
    assert_string_equal(look(), "Writes fail: writes_refused");
    scene_peer(&core, 0)->status.rule = RULE_ARCHIVER_FAILS;
    assert_string_equal(look(), "Needs attention: archiver_fails");
    for (size_t i = 0; i < 2; i++) {
        (void)json_object_set_new(board.mutes,
                                  i == 0 ? "archiver_fails" : "writes_refused",
                                  json_pack("{s:I}", "until_ms", (json_int_t)SCENE_WALL_MS + 1));
    }
    assert_string_equal(look(), "Healthy: archiver_fails");
    scene_peer(&core, 0)->status.rule = RULE_WRAPAROUND_STOP;
    assert_string_equal(look(), "Writes fail: writes_refused");
}

static void
a_primary_without_inodes_takes_no_writes(void **state)
{
    (void)state;
    core.health.host.has_no_inodes = true;
    assert_string_equal(look(), "Healthy:");
    scene_healthy(&core, 0);
    core.health.host.has_no_inodes = true;
    assert_string_equal(look(), "Writes fail: no_inodes");
}

static void
an_old_postgresql_is_a_note_with_a_notification(void **state)
{
    enum { DAY = 86400, DECEMBER_2026 = 1796083200 };
    static const struct {
        uint32_t version;
        int64_t now_s;
        int64_t built_s;
        const char *text;
    } ROWS[] = {
        {150010, DECEMBER_2026, DECEMBER_2026 - 183 * DAY, ""},
        {150010,
         DECEMBER_2026,
         DECEMBER_2026 - 184 * DAY,
         "PostgreSQL 15.10 was built on 2026-05-31, more than half a year ago"},
        {150010, DECEMBER_2026, DECEMBER_2026 + 400 * DAY, ""},
        {150010, DECEMBER_2026, 1, ""},
        {140020, DECEMBER_2026 - 1, 0, ""},
        {140020, DECEMBER_2026, 0, "PostgreSQL 14 reached its end of life in November 2026"},
        {0, DECEMBER_2026, DECEMBER_2026 - 184 * DAY, ""},
    };
    static struct outlook outlook;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const struct api_view view = {.core = &core,
                                      .now = core.now,
                                      .wall_ms = (uint64_t)ROWS[i].now_s * 1000,
                                      .server.version = ROWS[i].version,
                                      .outlook = &outlook,
                                      .board = &board};
        const json_t *note = NULL;
        struct picture p;

        outlook.built_s = ROWS[i].built_s;
        picture_make(&p, &view);
        json_t *findings = findings_json(&p);
        json_t *verdict = verdict_json(&p, findings);

        for (size_t k = 0; k < json_array_size(findings); k++) {
            if (strcmp(get_text(json_array_get(findings, k), "code"), "postgres_old") == 0) {
                note = json_array_get(findings, k);
            }
        }
        assert_string_equal(get_text(note, "text"), ROWS[i].text);
        assert_int_equal(json_object_get(note, "tell_after_s") != NULL, note != NULL);
        assert_string_equal(get_text(verdict, "title"), "Healthy");
        json_decref(verdict);
        json_decref(findings);
    }
}

static void
no_rule_that_asks_for_attention_is_green(void **state)
{
    (void)state;
    for (uint16_t rule = 1; rule < 1000; rule++) {
        scene_peer(&core, 2)->status.rule = rule;
        /* With those two, the primary's phase of commits is what is judged. */
        if (kinds_asks_attention(rule) && rule != RULE_COMMITS_WAIT && rule != RULE_CLIENTS_WAIT) {
            assert_string_not_equal(look(), "Healthy:");
        }
    }
}

static void
a_former_primary_that_is_lost_as_a_standby_has_caused_no_failover(void **state)
{
    (void)state;
    scene_reign(&core.state, core.state.reign + 1, 2, 2, "the primary is gone");
    scene_reign(&core.state, core.state.reign + 1, 0, 2, "the primary is gone");
    scene_peer(&core, 0)->status.reign = core.state.reign;
    scene_peer(&core, 2)->heard_at = mono_add(core.now, -60000);
    for (int was_back = 0; was_back < 2; was_back++) {
        scene_peer(&core, 2)->status.pg.is_streaming = was_back;
        (void)look();
        assert_int_equal(strstr(get_text(json_array_get(board.before, 0), "text"), "has moved") ==
                             NULL,
                         was_back);
    }
}

static void
report_of_n3(const char *code, int age_s)
{
    /* clang-format off */
    (void)json_object_set_new(board.reports, SCENE_IPS[2], json_pack(
        "{s:I,s:[{s:s,s:s,s:s,s:s,s:s,s:i,s:I}]}", "heard_ms", (json_int_t)SCENE_WALL_MS, "findings",
        "id", code, "code", code, "severity", "warning", "address", SCENE_IPS[2],
        "reporter", SCENE_IPS[2], "tell_after_s", 15,
        "since_ms", (json_int_t)SCENE_WALL_MS - age_s * 1000));
    /* clang-format on */
}

static void
what_a_member_has_reported_is_shared_and_outlasts_it(void **state)
{
    (void)state;
    report_of_n3("of_a_later_version", 0);
    assert_string_equal(look(), "Needs attention: of_a_later_version");
    report_of_n3("disk_fills", 20);
    assert_string_equal(look(), "Needs attention: disk_fills");
    scene_peer(&core, 2)->heard_at = mono_add(core.now, -60000);
    assert_string_equal(look(), "Not ready: member_lost not_ready(hidden) disk_fills(old)");
    report_of_n3("disk_fills", 2);
    assert_string_equal(look(), "Not ready: member_lost not_ready(hidden)");
}

static void
hear(const char *name, int ago_s, const char *why, bool has_left)
{
    /* clang-format off */
    json_t *word = json_pack("{s:s,s:s,s:s,s:s,s:b,s:I}",
        "gateway", name, "host", name, "kind", "pgbouncer", "why", why, "has_left", has_left,
        "reign", (json_int_t)board.primary.reign);
    /* clang-format on */

    assert_true(gateway_roll_hear(&board.gateways, word, mono_add(core.now, -ago_s * 1000LL)));
    json_decref(word);
}

static void
a_gateway_is_expected_until_it_leaves_or_is_replaced(void **state)
{
    (void)state;
    hear("a", 51, "", false);
    hear("b", 50, "", false);
    hear("a", 40, "", false);
    assert_string_equal(look(), "Writes fail: no_gateway");
    hear("b", 9, "", false);
    assert_string_equal(look(), "Writes are not confirmed: gateway_lost writes_unconfirmed");
    hear("b", 1, "", false);
    assert_string_equal(look(), "Needs attention: gateway_lost");
    hear("c", 1, "", false);
    assert_string_equal(look(), "Healthy:");
    hear("c", 0, "", true);
    assert_string_equal(look(), "Healthy:");
    hear("b", 0, "", true);
    assert_string_equal(look(), "Writes are not confirmed: writes_unconfirmed");
    assert_int_equal(gateway_roll_forget(&board.gateways, core.now), 1);
    hear("d", 30, "refused", false);
    hear("d", 0, "refused", false);
    json_t *said = gateway_roll_json(&board.gateways, core.now);

    board.gateways = (struct gateway_roll){0};
    gateway_roll_take(&board.gateways, said, core.now);
    json_decref(said);
    assert_string_equal(look(), "Writes fail: no_gateway");
    assert_int_equal(gateway_roll_forget(&board.gateways, core.now), 0);
}

static void
a_gateway_that_has_not_reached_a_new_primary_is_in_doubt_at_once(void **state)
{
    (void)state;
    hear("a", 3, "", false);
    hear("a", 2, "refused", false);
    assert_string_equal(look(), "Healthy:");
    board.primary.since = mono_add(core.now, -1000);
    assert_string_equal(look(), "Writes are not confirmed: writes_unconfirmed");
    hear("a", 0, "", false);
    assert_string_equal(look(), "Healthy:");
}

static void
a_good_probe_of_an_earlier_primary_counts_only_shortly_after_its_end(void **state)
{
    (void)state;
    board.primary = (struct gateway_primary){0};
    gateway_primary_follow(&board.primary, core.state.reign - 1, mono_add(core.now, -2000));
    hear("a", 1, "", false);
    assert_string_equal(look(), "Healthy:");
    board.primary.seen_at = mono_add(core.now, -12000);
    assert_string_equal(look(), "Writes are not confirmed: writes_unconfirmed");
    gateway_primary_follow(&board.primary, core.state.reign, core.now);
    assert_string_equal(look(), "Writes are not confirmed: writes_unconfirmed");
    hear("a", 0, "", false);
    json_t *said = gateway_roll_json(&board.gateways, core.now);

    board.gateways = (struct gateway_roll){0};
    gateway_roll_take(&board.gateways, said, core.now);
    json_decref(said);
    assert_string_equal(look(), "Healthy:");
}

static void
a_crash_loop_leaves_no_gateway_to_be_missed(void **state)
{
    (void)state;
    hear("a", 50, "", false);
    hear("b", 48, "", false);
    hear("c", 46, "", false);
    hear("d", 44, "", false);
    hear("d", 0, "", false);
    assert_string_equal(look(), "Healthy:");
    assert_int_equal(board.gateways.n, 1);
}

static void
a_gateway_that_is_cut_off_stays_in_the_count(void **state)
{
    struct gateway_roll *roll = &board.gateways;

    (void)state;
    hear("a", 50, "", false);
    hear("b", 50, "", false);
    hear("a", 40, "", false);
    hear("b", 0, "", false);
    roll->at[0].kind = GATEWAY_KIND_PGPOOL;
    roll->at[1].kind = GATEWAY_KIND_PGBOUNCER;
    hear("a", 1, "a login through it timed out", false);
    hear("a", 0, "a login through it timed out", true); /* Docker restarts it */
    assert_int_equal(roll->n, 2);
    assert_string_equal(look(), "Needs attention: gateway_lost");
}

static void
the_gateways_that_stay_must_fit_into_max_connections(void **state)
{
    struct gateway_roll *roll = &board.gateways;

    (void)state;
    scene_healthy(&core, 0);
    fit = (struct server_fit){
        .max_connections = 100, .next_max_connections = 100, .reserved_connections = 8};
    hear("a", 2, "", false);
    hear("b", 1, "", false);
    hear("c", 0, "", false);
    for (size_t i = 0; i < roll->n; i++) {
        roll->at[i].kind = GATEWAY_KIND_PGPOOL;
        roll->at[i].max_connections = 46;
    }
    assert_string_equal(look(), "Healthy:"); /* c may be about to replace a */
    roll->at[1].first_at = roll->at[2].first_at = mono_add(core.now, -120000);
    json_t *said = gateway_roll_json(roll, core.now);

    *roll = (struct gateway_roll){0};
    gateway_roll_take(roll, said, core.now);
    json_decref(said);
    assert_string_equal(look(), "Needs attention: connections_short");
    roll->at[2].kind = GATEWAY_KIND_PGBOUNCER;
    assert_string_equal(look(), "Healthy:");
    assert_non_null(finding_with_id(board.before, "connections_short/"));
    fit.next_max_connections = 99;
    assert_string_equal(look(), "Needs attention: connections_short");
}

static void
a_cause_is_known_at_least_as_grave_and_hides_no_outage(void **state)
{
    (void)state;
    for (const struct finding_kind *k = FINDING_KINDS; k < FINDING_KINDS + N_FINDING_KINDS; k++) {
        for (const char *const *code = k->causes; code != NULL && *code != NULL; code++) {
            assert_non_null(findings_kind(*code));
            assert_true(findings_kind(*code)->severity >= k->severity);
            assert_true(k->stops_writes == NULL && !k->doubts_writes);
        }
    }
}

static void
a_lost_machine_hides_its_own_gateway_and_no_other_fault(void **state)
{
    (void)state;
    for (int ago_s = 61; ago_s >= 60; ago_s--) {
        hear("n1", ago_s, "", false);
        hear("n2", ago_s, "", false);
        hear("n3", ago_s, "", false);
    }
    hear("n3", 30, "", false);
    hear("n2", 1, "", false);
    scene_peer(&core, 2)->heard_at = mono_add(core.now, -60000);
    assert_string_equal(
        look(), "Not ready: member_lost not_ready(hidden) gateway_lost gateway_lost(hidden)");
    scene_peer(&core, 2)->heard_at = core.now;
    assert_string_equal(look(), "Needs attention: gateway_lost gateway_lost");
    assert_non_null(
        json_object_get(finding_with_id(board.before, "gateway_lost//n3"), "uncovered_ms"));
}

static void
a_standbys_low_disk_is_one_entry(void **state)
{
    (void)state;
    scene_peer(&core, 2)->status.health = HEALTH_DISK_LOW;
    assert_string_equal(look(), "Not ready: sick not_ready(hidden)");
    assert_non_null(strstr(get_text(json_array_get(board.before, 0), "do"), "Free space"));
}

static void
a_muted_cause_does_not_hide_that_writes_fail(void **state)
{
    (void)state;
    (void)json_object_set_new(
        board.mutes, "member_lost", json_pack("{s:I}", "until_ms", (json_int_t)SCENE_WALL_MS + 1));
    hear("n3", 60, "", false);
    scene_peer(&core, 2)->heard_at = mono_add(core.now, -60000);
    assert_string_equal(look(), "Writes fail: no_gateway member_lost not_ready(hidden)");
}

static void
a_failing_archive_stays_until_the_next_primary_has_tried_it(void **state)
{
    const uint16_t rule = scene_peer(&core, 0)->status.rule;

    (void)state;
    scene_peer(&core, 0)->status.rule = RULE_ARCHIVER_FAILS;
    assert_string_equal(look(), "Needs attention: archiver_fails");
    assert_string_equal(get_text(json_array_get(board.before, 0), "label"), "Critical");
    scene_peer(&core, 0)->status.rule = rule;
    core.state.handover = core.durable.id;
    assert_non_null(strstr(look(), "archiver_fails(old)"));
    core.state.handover = 0;
    assert_string_equal(look(), "Needs attention: archiver_fails(old)");
    board.primary.since = mono_add(core.now, -151000);
    assert_string_equal(look(), "Healthy:");
}

static void
a_failing_archive_ends_when_the_next_primary_has_archived(void **state)
{
    enum { MB = 1 << 20, FORK = 70 * MB };
    static const struct {
        uint64_t lsn;
        struct pg_unarchived first;
        bool is_over;
    } ROWS[] = {
        {FORK + 1, {0, 0}, false},       /* it has not looked yet */
        {FORK + 1, {64 * MB, 2}, false}, /* its history file waits */
        {FORK + 1, {48 * MB, 3}, false}, /* a segment of the old primary waits */
        {200 * MB, {64 * MB, 3}, false}, /* its own first segment waits */
        {FORK + 1, {64 * MB, 3}, true},  /* nothing waits */
        {200 * MB, {80 * MB, 3}, true},  /* it is behind, but makes progress */
    };

    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        (void)set_up(state);
        struct pg_facts *pg = &scene_peer(&core, 0)->status.pg;

        scene_peer(&core, 2)->status.rule = RULE_ARCHIVER_FAILS;
        SCENE_TEXT(scene_peer(&core, 2)->status.why, "running as the primary");
        assert_string_equal(look(), "Needs attention: archiver_fails");
        scene_peer(&core, 2)->status.rule = RULE_STREAMING;
        core.state.fork_lsn = FORK;
        pg->timeline = 2;
        pg->lsn = ROWS[i].lsn;
        pg->unarchived = ROWS[i].first;
        assert_int_equal(strstr(look(), "archiver_fails") == NULL, ROWS[i].is_over);
        for (size_t k = 0; k < json_array_size(board.before); k++) {
            assert_string_not_equal(get_text(json_array_get(board.before, k), "text"),
                                    "running as the primary");
        }
    }
}

static void
the_troubles_of_a_lost_primarys_role_end_with_the_failover(void **state)
{
    struct peer_view *n3 = scene_peer(&core, 2);

    (void)state;
    n3->heard_at = mono_add(core.now, -60000);
    report_of_n3("xmin_held", 20);
    assert_non_null(strstr(look(), "xmin_held(old)"));
    n3->status.holder = n3->status.id;
    assert_null(strstr(look(), "xmin_held"));
    report_of_n3("disk_fills", 20);
    assert_non_null(strstr(look(), "disk_fills(old)"));
}

static void
diverged_commits_are_a_note_only_after_a_failover_that_needed_no_consent(void **state)
{
    struct pg_diverged_facts *d = &scene_peer(&core, 2)->status.pg.diverged;

    (void)state;
    core.state.level = LEVEL_CURRENT;
    *d = (struct pg_diverged_facts){.n_cases = 1, .n_commits = 4};
    assert_non_null(strstr(look(), "diverged"));
    d->first_timeline = d->last_timeline = 1;
    assert_null(strstr(look(), "diverged"));
    d->n_unsaved = 1;
    assert_non_null(strstr(look(), "diverged"));
    d->n_unsaved = 0;
    core.state.history[core.state.n_history - 1].consent = CONSENT_POLICY;
    assert_non_null(strstr(look(), "diverged"));
}

static void
a_lack_of_room_hides_a_low_disk_but_no_hung_server(void **state)
{
    (void)state;
    scene_peer(&core, 0)->status.pg.room.stage = ROOM_NO_ROWS;
    scene_peer(&core, 2)->status.health = HEALTH_DISK_LOW;
    assert_non_null(strstr(look(), "Writes fail: no_room sick(hidden)"));
    scene_peer(&core, 2)->status.health = HEALTH_HUNG;
    assert_non_null(strstr(look(), "no_room sick"));
    assert_null(strstr(look(), "sick(hidden)"));
}

static void
a_needed_standby_that_is_behind_is_not_said_to_be_full(void **state)
{
    struct status *primary = &scene_peer(&core, 0)->status;
    struct status *standby = &scene_peer(&core, 2)->status;

    (void)state;
    primary->pg.room = (struct room_facts){.stage = ROOM_NO_ROWS, .fullest = 3};
    for (uint64_t lag_mb = 0; lag_mb <= 2400; lag_mb += 2400) {
        primary->pg.lsn = standby->pg.replay_lsn + (lag_mb << 20);
        assert_non_null(strstr(look(), "Writes fail: no_room"));
        char *said = json_dumps(json_array_get(board.before, 0), 0);

        assert_non_null(strstr(said, "the standby n3"));
        assert_int_equal(strstr(said, "2400 MB") != NULL, lag_mb != 0);
        assert_int_equal(strstr(said, "TRUNCATE") != NULL, lag_mb == 0);
        free(said);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_verdict_follows_from_the_findings, set_up),
        cmocka_unit_test_setup(a_gateway_that_has_not_reached_a_new_primary_is_in_doubt_at_once,
                               set_up),
        cmocka_unit_test_setup(a_good_probe_of_an_earlier_primary_counts_only_shortly_after_its_end,
                               set_up),
        cmocka_unit_test_setup(a_primary_without_inodes_takes_no_writes, set_up),
        cmocka_unit_test_setup(an_old_postgresql_is_a_note_with_a_notification, set_up),
        cmocka_unit_test_setup(the_gateways_that_stay_must_fit_into_max_connections, set_up),
        cmocka_unit_test_setup(a_cause_is_known_at_least_as_grave_and_hides_no_outage, set_up),
        cmocka_unit_test_setup(a_lost_machine_hides_its_own_gateway_and_no_other_fault, set_up),
        cmocka_unit_test_setup(a_standbys_low_disk_is_one_entry, set_up),
        cmocka_unit_test_setup(a_muted_cause_does_not_hide_that_writes_fail, set_up),
        cmocka_unit_test_setup(a_failing_archive_stays_until_the_next_primary_has_tried_it, set_up),
        cmocka_unit_test_setup(a_failing_archive_ends_when_the_next_primary_has_archived, set_up),
        cmocka_unit_test_setup(the_troubles_of_a_lost_primarys_role_end_with_the_failover, set_up),
        cmocka_unit_test_setup(
            diverged_commits_are_a_note_only_after_a_failover_that_needed_no_consent, set_up),
        cmocka_unit_test_setup(a_needed_standby_that_is_behind_is_not_said_to_be_full, set_up),
        cmocka_unit_test_setup(a_lack_of_room_hides_a_low_disk_but_no_hung_server, set_up),
        cmocka_unit_test_setup(no_rule_that_asks_for_attention_is_green, set_up),
        cmocka_unit_test_setup(a_former_primary_that_is_lost_as_a_standby_has_caused_no_failover,
                               set_up),
        cmocka_unit_test_setup(what_a_member_has_reported_is_shared_and_outlasts_it, set_up),
        cmocka_unit_test_setup(a_gateway_is_expected_until_it_leaves_or_is_replaced, set_up),
        cmocka_unit_test_setup(a_gateway_that_is_cut_off_stays_in_the_count, set_up),
        cmocka_unit_test_setup(a_crash_loop_leaves_no_gateway_to_be_missed, set_up),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
