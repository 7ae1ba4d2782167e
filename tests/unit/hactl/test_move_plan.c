/*
 * Goal:   hactl members move goes on from the newest log of a majority, or not at all.
 * Method: answers made by hand, of three waiting members that go from 10.0.0.N to 10.0.1.N.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/hactl/membership/move_plan.h"

static struct move_plan plan;
static json_t *said[3];
static struct err err;

static void
set(size_t i, const char *key, json_t *take)
{
    assert_int_equal(json_object_set_new(said[i], key, take), 0);
}

static int
begin(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        json_decref(said[i]);
        said[i] = json_loads("{\"cluster_id\":\"c\",\"is_waiting\":true,\"term\":4,\"last_term\":4,"
                             "\"last_index\":20,\"voters\":[\"i1\",\"i2\",\"i3\"],\"members\":["
                             "{\"id\":\"i1\",\"address\":\"10.0.0.1\",\"name\":\"n1\"},"
                             "{\"id\":\"i2\",\"address\":\"10.0.0.2\",\"name\":\"n2\"},"
                             "{\"id\":\"i3\",\"address\":\"10.0.0.3\",\"name\":\"n3\"}]}",
                             0,
                             NULL);
        set(i, "id", json_sprintf("i%zu", i + 1));
        set(i, "address", json_sprintf("10.0.1.%zu", i + 1));
    }
    return 0;
}

/* The first `n` members answer. */
static int
judge(size_t n, const char *dead)
{
    static const char *const WORDS[] = {"n1=10.0.1.1", "10.0.0.2=10.0.1.2", "n3=10.0.1.3"};

    assert_int_equal(move_plan_read(WORDS, 3, &plan, &err), HA_OK);
    for (size_t i = 0; i < n; i++) {
        plan.at[i].said = said[i];
    }
    return move_plan_judge(&plan, dead, &err);
}

static void
a_later_term_beats_a_longer_log(void **state)
{
    (void)state;
    set(0, "last_index", json_integer(30));
    set(1, "last_term", json_integer(5));
    set(2, "term", json_integer(9));
    assert_int_equal(judge(3, NULL), HA_OK);
    assert_ptr_equal(plan.source, &plan.at[1]);
    assert_int_equal(plan.term, 10);
    assert_false(plan.is_done);
}

static void
without_a_member_it_takes_its_name_and_a_majority_of_logs(void **state)
{
    (void)state;
    assert_int_equal(judge(2, NULL), HA_EREFUSED);
    assert_int_equal(judge(2, "n3"), HA_OK);
    assert_int_equal(judge(3, "n3"), HA_EREFUSED);
    assert_int_equal(judge(1, "n2,n3"), HA_EREFUSED);
    set(0, "last_term", json_integer(0)); /* an interrupted run has emptied that log */
    set(0, "last_index", json_integer(0));
    assert_int_equal(judge(2, "n3"), HA_EREFUSED);
    assert_int_equal(judge(3, NULL), HA_OK);
}

static void
a_copy_and_a_member_of_another_cluster_or_era_are_refused(void **state)
{
    static const char *const KEYS[] = {"id", "cluster_id", "era"};

    for (size_t i = 0; i < 3; i++) {
        (void)begin(state);
        set(2, KEYS[i], json_string("i1"));
        assert_int_equal(judge(3, NULL), HA_EREFUSED);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_later_term_beats_a_longer_log, begin),
        cmocka_unit_test_setup(without_a_member_it_takes_its_name_and_a_majority_of_logs, begin),
        cmocka_unit_test_setup(a_copy_and_a_member_of_another_cluster_or_era_are_refused, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
