/*
 * Goal:   without a primary a person reads why, and what to type to have one again.
 * Method: one golden picture, changed row by row: who is here, what the governor says.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/golden.h"
#include "tools/hactl/status/advice.h"

#define START_N1                                                                                   \
    "Start 10.0.0.1 again (if it runs, check its network; else on that machine: systemctl start "  \
    "docker)"
#define N1_IS_GONE "10.0.0.1 (n1), the primary, does not answer (rule 230)"
#define MEND_N1 "Fix that, or type: hactl switchover "
#define EXPLAIN "Type: hactl explain, which shows what each agent waits for"
#define N1_WAITS "10.0.0.1 (n1) is to be the primary, and is not ready: the primary "

struct row {
    const char *here;    /* names, with blanks around */
    int64_t rule;        /* of the governor, 0 = nobody leads Raft */
    int64_t holder_rule; /* what n1 does */
    bool is_paused;
    const char *why;
    const char *act;
};

static const struct row ROWS[] = {
    {" n2 n3 w ", 230, 340, false, N1_IS_GONE, START_N1 ", or type: hactl switchover 10.0.0.2"},
    {" n2 n3 w ",
     239,
     340,
     false,
     "its words (rule 239)",
     START_N1
     "; only if they are permanently lost, type: hactl failover 10.0.0.2 --force --dead 10.0.0.1"},
    {" n2 n3 w ", 230, 340, true, N1_IS_GONE, "Type: hactl resume && hactl switchover 10.0.0.2"},
    {" n2 n3 w ",
     210,
     340,
     true,
     "10.0.0.1 (n1), the primary, does not answer, and the cluster is paused (rule 210)",
     "Type: hactl resume && hactl switchover 10.0.0.2"},
    {" n2 n3 w ",
     235,
     340,
     false,
     "its words (rule 235)",
     START_N1 "; only if that is impossible, type: hactl accept 10.0.0.2"},
    {" n2 n3 w ",
     234,
     340,
     false,
     "its words (rule 234)",
     "It goes on by itself; hactl explain shows details"},
    {" n1 n2 w ",
     200,
     321,
     false,
     N1_WAITS "(rule 321)",
     "It goes on by itself; if it does not, type: hactl switchover 10.0.0.2"},
    {" n1 n2 w ", 200, 324, false, N1_WAITS "(rule 324)", "Type: hactl switchover 10.0.0.2"},
    {" n1 n2 w ", 200, 329, false, N1_WAITS "(rule 329)", MEND_N1 "10.0.0.2"},
    {" n1 n3 w ", 200, 390, false, N1_WAITS "(rule 390)", MEND_N1 "10.0.0.3"}, /* it has no data */
    {" n1 n2 w ", 230, 346, false, N1_WAITS "(rule 346)", "Type: hactl switchover 10.0.0.2"},
    {" n1 n3 w ",
     230,
     346,
     false,
     N1_WAITS "(rule 346)",
     "Look at the disks, else restart the machine, of 10.0.0.1"},
    {" n1 n3 w ", 200, 324, false, N1_WAITS "(rule 324)", "Restore the data directory of 10.0.0.1"},
    {" n1 n3 w ", 200, 329, false, N1_WAITS "(rule 329)", "Fix what it names on 10.0.0.1"},
    {" n1 n3 w ",
     200,
     332,
     false,
     N1_WAITS "(rule 332)",
     "Start 10.0.0.2 again (if it runs, check its network; else on that machine: systemctl start "
     "docker)"},
    {" n1 n2 n3 w ", 235, 340, false, "its words (rule 235)", "Type: hactl accept 10.0.0.2"},
    {" n2 ",
     0,
     340,
     false,
     "only 1 of 4 members answer, which is no majority; no answer from 10.0.0.1,10.0.0.3,10.0.0.9",
     "Start 10.0.0.1,10.0.0.3,10.0.0.9 again (if they run, check their network; else on that "
     "machine: systemctl start docker); only if "
     "they are permanently lost, type: hactl failover 10.0.0.2 --force --dead "
     "10.0.0.1,10.0.0.3,10.0.0.9"},
};

static json_t *
arrange(const struct row *row)
{
    char *text = golden_read("status_primary_lost.json");
    json_t *status = json_loads(text, 0, NULL);
    json_t *governor = json_object_get(status, "governor");
    json_t *members = json_object_get(status, "members");

    free(text);
    (void)json_object_del(status, "at_risk");
    (void)json_object_set_new(status, "is_paused", json_boolean(row->is_paused));
    (void)json_object_set_new(governor, "rule", json_integer(row->rule));
    (void)json_object_set_new(governor, "why", json_string("its words"));
    (void)json_object_set_new(governor, "is_here", json_boolean(row->rule != 0));
    (void)json_object_set_new(json_array_get(members, 0), "rule", json_integer(row->holder_rule));
    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *m = json_array_get(members, i);
        char name[64];

        (void)snprintf(name, sizeof name, " %s ", picture_text(m, "name"));
        (void)json_object_set_new(m, "is_fresh", json_boolean(strstr(row->here, name) != NULL));
    }
    return status;
}

static void
a_member_that_is_no_longer_listed_is_listed_again_first(void **state)
{
    static const struct advice_words words = {.hactl = "hactl"};
    static const struct row row = {.here = " n1 n2 n3 w ", .rule = 231, .holder_rule = 340};
    struct answers answers = {.n = 1, .at = {{.status = 200, .json = arrange(&row)}}};
    json_t *declaration = json_object_get(answers.at[0].json, "declaration");
    struct advice advice;

    (void)state;
    (void)json_array_remove(json_object_get(declaration, "members"), 1);
    assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
    assert_string_equal(
        advice.act,
        "Put 10.0.0.2 back into REPLICAS_IP, deploy, and type: hactl switchover 10.0.0.2");
    json_decref(answers.at[0].json);
}

static void
what_a_switchover_would_lose_stands_before_its_command(void **state)
{
    static const struct advice_words words = {.hactl = "hactl"};
    struct answers answers = {.n = 1, .at = {{.status = 200, .json = arrange(&ROWS[0])}}};
    struct advice advice;

    (void)state;
    (void)json_object_set_new(answers.at[0].json, "at_risk", json_string("these commits"));
    assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
    assert_string_equal(advice.cost, "At risk in a switchover: these commits");
    assert_string_equal(advice.act, ROWS[0].act);
    (void)json_object_del(answers.at[0].json, "at_risk");
    assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
    assert_string_equal(advice.cost, "At risk in a switchover: no acknowledged commit");
    (void)json_object_del(answers.at[0].json, "level"); /* an older agent, which does not say */
    assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
    assert_string_equal(advice.cost, "At risk in a switchover: what only the last primary has");
    json_decref(answers.at[0].json);
}

static void
each_reason_has_its_words_and_its_commands(void **state)
{
    static const struct advice_words words = {.hactl = "hactl"};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct answers answers = {.n = 1, .at = {{.status = 200, .json = arrange(&ROWS[i])}}};
        struct advice advice;

        assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
        assert_string_equal(advice.why, ROWS[i].why);
        assert_string_equal(advice.act, ROWS[i].act);
        (void)json_object_set_new(answers.at[0].json, "leader", json_string("10.0.0.2"));
        (void)json_object_set_new(
            json_object_get(answers.at[0].json, "sync"), "is_closed", json_false());
        assert_false(advice_make(&answers, picture_best(&answers), &words, &advice));
        json_decref(answers.at[0].json);
    }
}

/* The cluster is agreed on, and has no data yet: nobody is fit, and all may begin. */
static void
before_there_are_data_no_command_makes_it_worse(void **state)
{
    static const struct advice_words words = {.hactl = "hactl"};
    static const struct row rows[] = {
        {" n2 n3 w ",
         201,
         0,
         false,
         "",
         START_N1 "; or, to begin with an empty database elsewhere, type: hactl switchover "
                  "10.0.0.2"},
        {" n1 n2 n3 w ", 201, 0, false, "", EXPLAIN},
        {" n1 n2 n3 w ",
         202,
         0,
         false,
         "",
         "Restore the data directory of 10.0.0.1, or move it away"},
        {" n1 n2 n3 w ", 203, 0, false, "", "Type: hactl switchover 10.0.0.2"},
        {" n2 n3 w ", 203, 0, false, "", START_N1},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        json_t *status = arrange(&rows[i]);
        struct answers answers = {.n = 1, .at = {{.status = 200, .json = status}}};
        json_t *n1 = json_array_get(json_object_get(status, "members"), 0);
        struct advice advice;

        (void)json_object_set_new(status, "sysid", json_null());
        (void)json_object_del(n1, "timeline"); /* no data */
        (void)json_object_del(n1, "lsn");
        assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
        assert_string_equal(advice.act, rows[i].act);
        json_decref(status);
    }
}

static void
a_primary_that_lets_nobody_in_is_none(void **state)
{
    static const struct advice_words words = {.hactl = "hactl"};
    static const struct row row = {" n1 n3 w ", 200, 332, false, "", ""};
    json_t *status = arrange(&row);
    struct answers answers = {.n = 1, .at = {{.status = 200, .json = status}}};
    json_t *n1 = json_array_get(json_object_get(status, "members"), 0);
    struct advice advice;

    (void)state;
    (void)json_object_set_new(status, "leader", json_string("10.0.0.1"));
    (void)json_object_set_new(n1, "role", json_string("primary"));
    (void)json_object_set_new(json_object_get(status, "sync"), "is_closed", json_true());
    assert_true(advice_make(&answers, picture_best(&answers), &words, &advice));
    assert_string_equal(advice.why, N1_WAITS "(rule 332)");
    assert_string_equal(advice.act,
                        "Start 10.0.0.2 again (if it runs, check its network; else on that "
                        "machine: systemctl start docker)");
    json_decref(status);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(before_there_are_data_no_command_makes_it_worse),
        cmocka_unit_test(a_primary_that_lets_nobody_in_is_none),
        cmocka_unit_test(a_member_that_is_no_longer_listed_is_listed_again_first),
        cmocka_unit_test(what_a_switchover_would_lose_stands_before_its_command),
        cmocka_unit_test(each_reason_has_its_words_and_its_commands),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
