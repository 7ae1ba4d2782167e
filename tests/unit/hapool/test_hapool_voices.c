/*
 * Goal:   one agent can lead a gateway nowhere against the others, yet a gateway follows every real
 *         change; and no hold outlasts its reason or its deadline.
 * Method: pictures made by hand for the agents 10.0.0.1 to 10.0.0.9.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/hapool/agents/hold.h"
#include "tools/hapool/pgbouncer/aim.h"

#define LEAP 9000000000000000

static const struct hapool_config CONFIG = {.nodes = {"10.0.0.1", "10.0.0.2", "10.0.0.3"},
                                            .n_nodes = 3};
static struct voices voices;
static struct hold hold;
static struct hapool_fact fact;
static int64_t now;

struct said {
    json_int_t reign; /* 0 = silent */
    int holder;
    bool is_up;
};

static void
weigh(void)
{
    hold_follow(&hold, voices_weigh(&voices, &CONFIG, now, &fact), now, &fact);
}

static int
begin(void **state)
{
    (void)state;
    voices_free(&voices);
    memset(&voices, 0, sizeof voices);
    memset(&hold, 0, sizeof hold);
    now = 1000;
    weigh();
    return 0;
}

static json_t *
address(int n)
{
    return json_sprintf("10.0.0.%d", n);
}

/* `more` is JSON that takes the place of keys. Voice n has place n - 1. */
static void
say_more(int who, struct said s, int n_members, const char *more)
{
    json_t *members = json_array();
    json_t *picture = json_pack("{s:{s:I,s:o,s:b,s:b},s:o,s:o,s:n}",
                                "reign",
                                "reign",
                                s.reign,
                                "holder",
                                address(s.holder),
                                "is_opened",
                                s.is_up,
                                "is_vacant",
                                false,
                                "holder",
                                address(s.holder),
                                "members",
                                members,
                                "hold");

    for (int i = 1; i <= n_members; i++) {
        json_t *m = json_loads("{\"kind\":\"database\",\"is_fresh\":true,\"state\":\"running\","
                               "\"is_in_recovery\":false,\"is_closed\":false}",
                               0,
                               NULL);

        (void)json_object_set_new(m, "address", address(i));
        (void)json_object_set_new(m, "lease_left_ms", json_integer(s.is_up ? 900 : 0));
        (void)json_object_set_new(m, "gateway", json_string(i == who ? "away" : "as it is"));
        (void)json_array_append_new(members, m);
    }
    assert_int_equal(json_object_update_new(picture, json_loads(more, 0, NULL)), 0);
    assert_int_equal(voices.at[who - 1].address[7], '0' + who);
    voice_hear(&voices.at[who - 1], s.reign == 0 ? NULL : picture, now);
    json_decref(picture);
    weigh();
}

static void
say(int who, struct said s)
{
    say_more(who, s, 3, "{}");
}

static void
all_say(struct said s)
{
    for (int who = 1; who <= 3; who++) {
        say(who, s);
    }
}

static const struct said WELL = {7, 1, true};
static const struct said DOWN = {7, 1, false};
static const struct said NEXT = {8, 2, true};
static const struct said SILENT = {0, 0, false};

static void
a_reign_needs_a_second_voice_or_nobody_against_it(void **state)
{
    const struct {
        struct said said[3];
        uint64_t reign;
        const char *primary;
    } rows[] = {
        {{WELL, NEXT, NEXT}, 8, "10.0.0.2"},
        {{DOWN, NEXT, SILENT}, 8, "10.0.0.2"},
        {{SILENT, DOWN, WELL}, 7, "10.0.0.1"},
        {{SILENT, WELL, DOWN}, 7, "10.0.0.1"},
        {{DOWN, WELL, WELL}, 7, ""},
        {{SILENT, SILENT, {1008, 3, true}}, 1008, "10.0.0.3"}, /* recovered by force */
        {{WELL, WELL, {8, 3, true}}, 7, "10.0.0.1"},
        {{WELL, WELL, {7, 3, true}}, 7, "10.0.0.1"},
        {{DOWN, DOWN, {8, 3, true}}, 7, ""},
        {{WELL, SILENT, {8, 3, true}}, 0, ""},
        {{WELL, SILENT, {LEAP, 3, true}}, 7, "10.0.0.1"},
        {{SILENT, SILENT, {LEAP, 3, true}}, 0, ""},
    };

    for (size_t r = 0; r < HA_COUNT_OF(rows); r++) {
        (void)begin(state);
        all_say(WELL);
        for (int who = 1; who <= 3; who++) {
            say(who, rows[r].said[who - 1]);
        }
        if (fact.reign != rows[r].reign || strcmp(fact.primary, rows[r].primary) != 0) {
            fail_msg("row %zu: reign %llu, '%s'", r, (unsigned long long)fact.reign, fact.primary);
        }
    }
}

static void
the_first_to_answer_does_not_decide(void **state)
{
    (void)state;
    say(3, (struct said){8, 3, true});
    assert_int_equal(fact.reign, 0);
}

static void
a_holder_that_has_stopped_speaking_is_judged_by_the_others(void **state)
{
    (void)state;
    all_say(WELL);
    now += VOICES_RECENT_MS + 1;
    say(2, DOWN);
    assert_string_equal(fact.primary, "");
}

static void
a_server_is_never_new_by_one_voice(void **state)
{
    all_say(WELL);
    say_more(1, WELL, 4, "{}");
    say_more(4, WELL, 4, "{}");
    assert_int_equal(fact.n_new, 0);
    say_more(2, WELL, 4, "{}");
    assert_int_equal(fact.n_new, 1);

    (void)begin(state);
    all_say(SILENT);
    say_more(1, (struct said){7, 4, true}, 4, "{}");
    assert_int_equal(fact.n_new, 0);
    assert_string_equal(fact.primary, "");
    say_more(4, (struct said){7, 4, true}, 4, "{}");
    assert_string_equal(fact.added[0], "10.0.0.4");
    assert_string_equal(fact.primary, "10.0.0.4");
}

static void
an_expelled_member_has_no_voice_even_when_it_is_the_last(void **state)
{
    (void)state;
    say_more(1, WELL, 2, "{\"expelled\":[\"10.0.0.3\"]}");
    say_more(2, WELL, 2, "{\"expelled\":[\"10.0.0.3\"]}");
    all_say(SILENT);
    say(3, (struct said){8, 3, true});
    assert_int_equal(fact.reign, 0);
    all_say(WELL); /* readmitted */
    all_say(SILENT);
    say(3, WELL);
    assert_int_equal(fact.reign, 7);
}

/* Each wants itself away. The fourth is not in the environment, like a witness. */
static void
who_leads_raft_says_who_is_away(void **state)
{
    (void)state;
    say_more(1, DOWN, 4, "{\"raft\":{\"is_ready\":true,\"term\":3}}");
    say_more(2, DOWN, 4, "{\"raft\":{\"is_ready\":true,\"term\":4}}");
    say_more(3, DOWN, 4, "{\"raft\":{\"is_ready\":false,\"term\":9}}");
    assert_true(!fact.is_away[0] && fact.is_away[1] && !fact.is_away[2]);
    say_more(4, DOWN, 4, "{\"raft\":{\"is_ready\":true,\"term\":10}}");
    assert_int_equal(fact.led_term, 10);
    assert_false(fact.is_away[1]);
}

#define ASKS "{\"hold\":{\"id\":5,\"reign\":7,\"ms\":9000000000}}"

static void
only_the_holder_begins_a_hold_and_takes_it_back(void **state)
{
    (void)state;
    say(2, WELL);
    say(3, WELL);
    say_more(2, WELL, 3, ASKS);
    assert_int_equal(fact.hold_id, 0);
    say_more(1, WELL, 3, ASKS);
    say(2, WELL);
    assert_int_equal(fact.hold_id, 5);
    say(1, WELL);
    assert_int_equal(fact.hold_id, 0);
}

static void
a_hold_lasts_until_the_next_reign_is_opened(void **state)
{
    (void)state;
    all_say(WELL);
    say_more(1, WELL, 3, ASKS);
    say(1, SILENT);
    all_say((struct said){8, 2, false});
    assert_int_equal(fact.hold_id, 5);
    say(2, NEXT);
    assert_int_equal(fact.hold_id, 0);
}

static void
nobody_extends_the_deadline_of_a_hold(void **state)
{
    (void)state;
    all_say(WELL);
    for (int64_t ms = 0; ms < HOLD_LONGEST_MS + 3000; ms += 1000, now += 1000) {
        say_more(1, WELL, 3, ASKS);
        assert_int_equal(fact.hold_id, ms < HOLD_LONGEST_MS ? 5 : 0);
    }
}

static void
a_standby_that_is_removed_loses_its_readers(void **state)
{
    const uint32_t third = aim_node(&CONFIG, "10.0.0.3");
    struct aims aims = {.standbys = third};

    (void)state;
    all_say(WELL);
    aim_update(&aims, &CONFIG, &fact, now);
    assert_int_equal(aims.of[AIM_READ].hosts, third);
    say_more(1, WELL, 2, "{}");
    aim_update(&aims, &CONFIG, &fact, now);
    assert_int_equal(aims.of[AIM_READ].hosts, aims.primary);
    assert_int_equal(aims.of[AIM_READ].gone, third);
}

#define OWN "{\"cluster_id\":\"00000000000000aa\"}"
#define OTHER "{\"cluster_id\":\"00000000000000bb\"}"

static void
another_cluster_is_refused_until_all_nodes_are_its_members(void **state)
{
    struct aims aims = {0};

    (void)state;
    for (int who = 1; who <= 3; who++) {
        say_more(who, WELL, 3, OWN);
    }
    aim_update(&aims, &CONFIG, &fact, now);
    assert_int_equal(aims.primary, 1);
    say_more(1, WELL, 3, OTHER); /* the others still name that address as their primary */
    assert_false(fact.is_opened);
    say(3, (struct said){0});
    say(2, (struct said){0});
    say_more(1, WELL, 3, OTHER);
    say_more(2, WELL, 3, OTHER);
    assert_string_equal(fact.primary, "");
    assert_int_equal(fact.foreign, 3);
    aim_update(&aims, &CONFIG, &fact, now);
    assert_int_equal(aims.of[AIM_WRITE].hosts | aims.of[AIM_READ].hosts, 0);
    say_more(3, WELL, 3, OTHER);
    assert_string_equal(fact.primary, "10.0.0.1");
}

static void
a_gateway_that_starts_between_two_clusters_goes_by_its_variable(void **state)
{
    struct hapool_config bound = CONFIG;

    (void)state;
    say_more(3, (struct said){2, 3, true}, 3, OWN);
    say_more(1, WELL, 3, OTHER);
    say_more(2, WELL, 3, OTHER);
    assert_int_equal(fact.reign, 0);
    (void)snprintf(bound.cluster_id, sizeof bound.cluster_id, "00000000000000aa");
    assert_non_null(voices_weigh(&voices, &bound, now, &fact));
    assert_string_equal(fact.primary, "10.0.0.3");
    assert_true(fact.is_harmful[0] && fact.is_harmful[1]);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_reign_needs_a_second_voice_or_nobody_against_it, begin),
        cmocka_unit_test_setup(the_first_to_answer_does_not_decide, begin),
        cmocka_unit_test_setup(a_holder_that_has_stopped_speaking_is_judged_by_the_others, begin),
        cmocka_unit_test_setup(a_server_is_never_new_by_one_voice, begin),
        cmocka_unit_test_setup(an_expelled_member_has_no_voice_even_when_it_is_the_last, begin),
        cmocka_unit_test_setup(another_cluster_is_refused_until_all_nodes_are_its_members, begin),
        cmocka_unit_test_setup(a_gateway_that_starts_between_two_clusters_goes_by_its_variable,
                               begin),
        cmocka_unit_test_setup(who_leads_raft_says_who_is_away, begin),
        cmocka_unit_test_setup(only_the_holder_begins_a_hold_and_takes_it_back, begin),
        cmocka_unit_test_setup(a_hold_lasts_until_the_next_reign_is_opened, begin),
        cmocka_unit_test_setup(nobody_extends_the_deadline_of_a_hold, begin),
        cmocka_unit_test_setup(a_standby_that_is_removed_loses_its_readers, begin),
    };

    return cmocka_run_group_tests(tests, NULL, begin);
}
