/*
 * Goal:   hapool makes Pgpool see what the agents say, when none of them does.
 * Method: what the agents say and what Pgpool sees, made by hand; the clock is a number.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/hapool/pgpool/pgpool.h"

static const struct hapool_config config = {.nodes = {"10.0.0.1", "10.0.0.2", "10.0.0.3"},
                                            .n_nodes = 3};

/* The first is the primary, the second its standby, the third a primary that is none. */
static struct hapool_fact
known(void)
{
    return (struct hapool_fact){.reign = 7,
                                .primary = "10.0.0.1",
                                .is_standby = {false, true, false},
                                .is_harmful = {false, false, true}};
}

static void
view(struct gateway_facts *facts, int primary, const int *is_up)
{
    memset(facts, 0, sizeof *facts);
    facts->has_nodes = true;
    facts->n_nodes = 3;
    for (int i = 0; i < 3; i++) {
        (void)snprintf(facts->nodes[i].host, HA_ADDRESS_MAX, "10.0.0.%d", i + 1);
        facts->nodes[i].state = is_up[i] ? GATEWAY_NODE_UP : GATEWAY_NODE_DOWN;
        facts->nodes[i].is_primary = i == primary;
    }
}

/* What is told when it has been so for long. */
static void
assert_told(const struct hapool_fact *fact, const struct gateway_facts *facts, const char *wanted)
{
    static const char letters[GATEWAY_VERB_COUNT] = {
        [GATEWAY_DETACH] = 'D', [GATEWAY_ATTACH] = 'A', [GATEWAY_PROMOTE] = 'P'};
    struct hapool_patience p = {0};
    struct gateway_plan plan;
    char told[64] = "";

    (void)hapool_next(&p, &config, fact, facts, 1000, &plan);
    assert_int_equal(hapool_next(&p, &config, fact, facts, 20000, &plan), wanted[0] != 0);
    for (size_t k = 0; k < plan.n; k++) {
        (void)snprintf(told + strlen(told),
                       sizeof told - strlen(told),
                       "%c%d ",
                       letters[plan.ops[k].verb],
                       plan.ops[k].node);
    }
    assert_string_equal(told, wanted);
}

static void
differences_are_told_in_the_measured_order(void **state)
{
    static const struct {
        int primary;
        int is_up[3];
        const char *told;
    } rows[] = {
        {0, {1, 1, 0}, ""},     /* as it is */
        {0, {1, 0, 0}, "A1 "},  /* a verified standby */
        {0, {1, 1, 1}, "D2 "},  /* the stale one */
        {2, {1, 1, 1}, "P0 "},  /* it was taken for the primary; the standby comes next */
        {-1, {0, 1, 0}, "A0 "}, /* promote needs a node that is up */
    };
    struct gateway_facts facts;
    struct hapool_fact fact;

    (void)state;
    fact = known();
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        view(&facts, rows[i].primary, rows[i].is_up);
        assert_told(&fact, &facts, rows[i].told);
    }
    memset(&fact, 0, sizeof fact); /* nothing is known: nothing is told */
    assert_told(&fact, &facts, "");
}

/* Nobody is the primary, nor is one on its way: readers must not wait for a server that is gone. */
static void
who_is_away_is_detached_without_a_primary_but_not_the_last(void **state)
{
    static const struct {
        int primary;
        int is_up[3];
        bool is_away[3];
        const char *told;
    } rows[] = {
        {0, {1, 1, 1}, {false, false, false}, ""},
        {0, {1, 1, 1}, {true, false, false}, "D0 "},
        {0, {1, 1, 1}, {true, false, true}, "D2 D0 "}, /* a search must meet no black hole */
        {0, {1, 0, 1}, {true, false, true}, "D2 "},    /* the last stays */
        {0, {0, 1, 0}, {true, true, true}, ""},
        {-1, {0, 1, 1}, {true, false, false}, ""},
    };
    struct gateway_facts facts;
    struct hapool_fact fact;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        memset(&fact, 0, sizeof fact);
        memcpy(fact.is_away, rows[i].is_away, sizeof rows[i].is_away);
        view(&facts, rows[i].primary, rows[i].is_up);
        assert_told(&fact, &facts, rows[i].told);
    }
    fact = known(); /* with a primary: what streams, and yet shall be away */
    fact.is_away[1] = true;
    view(&facts, 0, (int[3]){1, 1, 0});
    assert_told(&fact, &facts, "D1 ");
    view(&facts, 0, (int[3]){1, 0, 0});
    assert_told(&fact, &facts, "");
    fact.is_away[0] = true; /* the primary itself is never detached */
    assert_told(&fact, &facts, "");
}

/* The ms from `at` on, in steps of 100, after which it is due. */
static int64_t
due_after(struct hapool_patience *p,
          const struct hapool_fact *fact,
          const struct gateway_facts *facts,
          int64_t at)
{
    struct gateway_plan plan;

    for (int64_t now = at; now < at + 20000; now += 100) {
        if (hapool_next(p, &config, fact, facts, now, &plan)) {
            return now - at;
        }
    }
    return -1;
}

static void
an_agents_word_comes_first_and_what_was_in_vain_is_told_seldom(void **state)
{
    static const int64_t patience[] = {1500, 200, 5000};
    struct gateway_facts wrong;
    struct gateway_facts other;
    struct gateway_facts right;
    struct gateway_plan plan;
    struct hapool_fact fact;

    (void)state;
    fact = known();
    view(&wrong, 0, (int[3]){1, 0, 0});
    view(&other, 0, (int[3]){1, 1, 1});
    view(&right, 0, (int[3]){1, 1, 0});
    for (unsigned reach = 0; reach < HA_COUNT_OF(patience); reach++) {
        const int64_t ms = patience[reach];
        struct hapool_patience p = {0};

        fact.reach = (uint8_t)reach;
        fact.reign = 7;
        (void)due_after(&p, &fact, &right, -10000); /* nobody is alone since a moment ago only */
        assert_int_equal(due_after(&p, &fact, &wrong, 10000), ms);
        assert_int_equal(due_after(&p, &fact, &wrong, p.told_at), 5000 + ms);  /* in vain */
        assert_int_equal(due_after(&p, &fact, &wrong, p.told_at), 10000 + ms); /* and again */
        fact.reign = 8; /* another reign is another matter */
        assert_int_equal(due_after(&p, &fact, &wrong, p.told_at),
                         ms > GATEWAY_TELL_AGAIN_MS ? ms : GATEWAY_TELL_AGAIN_MS);
        /* It moves: somebody is at work. */
        assert_false(hapool_next(&p, &config, &fact, &other, 300000, &plan));
        assert_false(hapool_next(&p, &config, &fact, &wrong, 300000 + ms, &plan));
        assert_int_equal(due_after(&p, &fact, &wrong, 300000 + ms), ms);
        /* And a moment in which all was right begins it anew. */
        assert_false(hapool_next(&p, &config, &fact, &right, 600000, &plan));
        assert_int_equal(due_after(&p, &fact, &wrong, 600100), ms);
    }
}

/* Pgpool does one thing after the other: what it was told a moment ago may still wait. */
static void
what_is_queued_is_not_told_again(void **state)
{
    struct hapool_patience p = {0};
    struct gateway_facts facts;
    struct hapool_fact fact;

    (void)state;
    fact = known();
    fact.reach = HAPOOL_REACH_NOT;
    fact.is_away[1] = true;
    view(&facts, 0, (int[3]){1, 1, 1});
    assert_true(due_after(&p, &fact, &facts, 1000) >= 0);
    assert_int_equal(p.told.n, 2);
    assert_int_equal(due_after(&p, &fact, &facts, p.told_at), GATEWAY_TELL_AGAIN_MS);
    view(&facts, 0, (int[3]){1, 1, 0}); /* half of it is done */
    assert_int_equal(due_after(&p, &fact, &facts, p.told_at), GATEWAY_TELL_AGAIN_MS);
}

static void
a_leader_that_has_just_begun_leaves_nobody_alone(void **state)
{
    static const struct {
        enum hapool_reach reach;
        int64_t at;
        bool is_due;
    } rows[] = {
        {HAPOOL_REACH_YES, 1000, false},
        {HAPOOL_REACH_NOT, 2000, false},
        {HAPOOL_REACH_YES, 2300, false},
        {HAPOOL_REACH_NOT, 2400, false},
        {HAPOOL_REACH_NOT, 2600, true},
    };
    struct hapool_patience p = {0};
    struct gateway_facts facts;
    struct gateway_plan plan;
    struct hapool_fact fact;

    (void)state;
    fact = known();
    view(&facts, 0, (int[3]){1, 0, 0});
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        fact.reach = (uint8_t)rows[i].reach;
        assert_int_equal(hapool_next(&p, &config, &fact, &facts, rows[i].at, &plan),
                         rows[i].is_due);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(differences_are_told_in_the_measured_order),
        cmocka_unit_test(who_is_away_is_detached_without_a_primary_but_not_the_last),
        cmocka_unit_test(an_agents_word_comes_first_and_what_was_in_vain_is_told_seldom),
        cmocka_unit_test(what_is_queued_is_not_told_again),
        cmocka_unit_test(a_leader_that_has_just_begun_leaves_nobody_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
