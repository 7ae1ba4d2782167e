/*
 * Goal:   what a gateway is told follows from what it sees and what is wanted, in the measured
 *         order, whoever asks.
 * Method: rows of three nodes: is it up, which is taken as the primary, what is wanted of each.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/view/gateway_plan.h"
#include "base/require.h"

/* A word for each node: P primary, S standby, A away, K keep; a small letter: suspect as well. */
static struct gateway_wish
wanted(const char *words)
{
    struct gateway_wish wish = {.has_member = true};

    for (size_t i = 0; words[i] != 0; i++) {
        const char c = words[i];

        wish.nodes[i].want = c == 'P'               ? GATEWAY_WANT_PRIMARY
                             : c == 'S'             ? GATEWAY_WANT_STANDBY
                             : c == 'A' || c == 'a' ? GATEWAY_WANT_AWAY
                                                    : GATEWAY_WANT_KEEP;
        wish.nodes[i].is_suspect = c == 'a' || c == 'k';
        wish.has_primary |= c == 'P';
    }
    return wish;
}

/* What it sees of each: P attached and the primary, S attached, - detached. */
static struct gateway_facts
seen(const char *words)
{
    struct gateway_facts view = {.has_nodes = true};

    for (; words[view.n_nodes] != 0; view.n_nodes++) {
        struct gateway_node *node = &view.nodes[view.n_nodes];

        (void)snprintf(node->host, sizeof node->host, "10.0.0.%u", view.n_nodes + 1);
        node->state = words[view.n_nodes] == '-' ? GATEWAY_NODE_DOWN : GATEWAY_NODE_UP;
        node->is_primary = words[view.n_nodes] == 'P';
    }
    return view;
}

static void
assert_plan(const struct gateway_plan *plan, const char *told, unsigned rule)
{
    char text[64] = "";

    for (uint32_t i = 0; i < plan->n; i++) {
        (void)snprintf(text + strlen(text),
                       sizeof text - strlen(text),
                       "%c%u ",
                       " LDAP"[plan->ops[i].verb],
                       plan -> ops[i].node);
    }
    assert_string_equal(text, told);
    assert_int_equal(plan->rule, rule);
}

static void
differences_are_told_in_the_measured_order(void **state)
{
    static const struct {
        const char *wanted;
        const char *seen;
        const char *told;
        unsigned rule;
    } rows[] = {
        {"PSA", "PS-", "", 400},
        {"PSA", "P--", "A1 ", 411},    /* a verified standby */
        {"PSA", "PSS", "D2 ", 412},    /* a stale one */
        {"PSA", "SSP", "P0 A1 ", 410}, /* it was taken for the primary: no search, no detach */
        {"PSA", "PPS", "P0 A1 ", 410}, /* two are */
        {"PSA", "-S-", "A0 ", 410},    /* promote needs a node that is up */
        {"PSA", "-SS", "D2 A0 ", 410}, /* an attach searches */
        {"PkK", "-SS", "D1 A0 ", 410}, /* and must not come upon a black hole */
        {"PSK", "PS-", "", 400},       /* a moment's weakness is no reason */
        {"KKK", "PSS", "", 400},       /* nobody is the primary */
        {"AKK", "PSS", "D0 ", 412},
        {"AKA", "PSS", "D2 D0 ", 412}, /* the primary last */
        {"AkK", "PSS", "D1 D0 ", 412}, /* its detach searches */
        {"AKA", "P-S", "D2 ", 412},    /* the last one stays: Pgpool would serve nobody */
        {"AAA", "-S-", "", 400},
        {"SSA", "S--", "A1 ", 411}, /* a standby cluster */
        {"SSS", "PSS", "D0 ", 412}, /* that was demoted */
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        const struct gateway_wish wish = wanted(rows[i].wanted);
        const struct gateway_facts view = seen(rows[i].seen);
        struct gateway_tries tries = {0};
        struct gateway_plan plan;

        gateway_make_plan(&wish, &view, &tries, mono_ms(1000), &plan);
        assert_plan(&plan, rows[i].told, rows[i].rule);
    }
}

static void
a_gateway_of_another_cluster_is_left_alone(void **state)
{
    const struct gateway_facts view = seen("PSS");
    struct gateway_wish wish = wanted("AAA");
    struct gateway_tries tries = {0};
    struct gateway_plan plan;

    (void)state;
    wish.has_member = false;
    gateway_make_plan(&wish, &view, &tries, mono_ms(1000), &plan);
    assert_plan(&plan, "", 430);
    wish = wanted("SSK");
    wish.has_primary = true;
    gateway_make_plan(&wish, &view, &tries, mono_ms(1000), &plan);
    assert_plan(&plan, "", 431);
}

static void
who_tells_a_promotion_alone_attaches_at_the_next_look(void **state)
{
    struct gateway_wish wish = wanted("PSS");
    struct gateway_facts view = seen("SPS");
    struct gateway_tries tries = {0};
    struct gateway_plan plan;

    (void)state;
    wish.is_one_by_one = true;
    gateway_make_plan(&wish, &view, &tries, mono_ms(1000), &plan);
    assert_plan(&plan, "P0 ", 410);
    view = seen("P--");
    gateway_make_plan(&wish, &view, &tries, mono_ms(1100), &plan);
    assert_plan(&plan, "A1 A2 ", 411);
}

/* Each attach and each promotion disturbs sessions. */
static void
what_does_not_help_is_tried_less_and_less(void **state)
{
    static const int64_t due[] = {0, 5000, 15000, 35000, 75000, 135000, 195000};
    const struct gateway_wish wish = wanted("PS");
    const char *const views[] = {"P-", "SP"};

    (void)state;
    for (size_t v = 0; v < HA_COUNT_OF(views); v++) {
        const struct gateway_facts view = seen(views[v]);
        struct gateway_tries tries = {0};
        size_t n = 0;

        for (int64_t ms = 0; ms < 200000; ms += 1000) {
            struct gateway_plan plan;

            gateway_make_plan(&wish, &view, &tries, mono_ms(1000 + ms), &plan);
            if (plan.n > 0) {
                assert_true(n < HA_COUNT_OF(due));
                assert_int_equal(ms, due[n++]);
            } else {
                assert_int_equal(plan.rule, 413);
            }
        }
        assert_int_equal(n, HA_COUNT_OF(due));
    }
}

static void
a_gateway_that_does_not_balance_gets_one_server(void **state)
{
    static const struct {
        const char *sees, *wanted, *told;
        unsigned rule;
        uint16_t read_port;
    } rows[] = {
        {"P--", "PSS", "", RULE_GATEWAY_AGREES, 0},
        {"PSS", "PSK", "D1 D2 ", RULE_GATEWAY_DETACH, 0},
        {"P--", "KPS", "D0 A1 ", RULE_GATEWAY_PRIMARY, 0},
        {"P-S", "aPS", "D2 D0 A1 ", RULE_GATEWAY_PRIMARY, 0},
        {"-S-", "aPS", "P1 ", RULE_GATEWAY_PRIMARY, 0},
        {"P--", "kKK", "", RULE_GATEWAY_AGREES, 0},
        {"P--", "akK", "D0 ", RULE_GATEWAY_DETACH, 0},
        {"--S", "aKK", "", RULE_GATEWAY_AGREES, 0},
        {"P--", "aKK", "D0 ", RULE_GATEWAY_DETACH, 9998},
        {"---", "aKK", "", RULE_GATEWAY_AGREES, 9998},
        {"S--", "aSS", "D0 A1 ", RULE_GATEWAY_READS_ONLY, 9998},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        const struct gateway_wish wish = wanted(rows[i].wanted);
        struct gateway_facts view = seen(rows[i].sees);
        struct gateway_tries tries = {0};
        struct gateway_plan plan;

        view.is_one_server = true;
        view.read_port = rows[i].read_port;
        gateway_make_plan(&wish, &view, &tries, mono_ms(1000), &plan);
        assert_plan(&plan, rows[i].told, rows[i].rule);
    }
}

static void
after_a_planned_stop_the_successor_is_attached_first(void **state)
{
    struct gateway_wish wish = wanted("kPS");
    struct gateway_facts view = seen("P--");
    struct gateway_tries tries = {0};
    struct gateway_plan plan;

    (void)state;
    wish.is_handed_over = view.is_one_server = true;
    gateway_make_plan(&wish, &view, &tries, mono_ms(1000), &plan);
    assert_plan(&plan, "A1 D0 ", RULE_GATEWAY_PRIMARY);
}

static void
after_a_planned_stop_the_standbys_wait_for_the_held_logins(void **state)
{
    struct gateway_wish wish = wanted("SPS");
    const struct gateway_facts before = seen("PSS");
    const struct gateway_facts after = seen("-P-");
    struct gateway_tries tries = {0};
    struct gateway_plan plan;

    (void)state;
    wish.is_handed_over = true;
    gateway_make_plan(&wish, &before, &tries, mono_ms(1000), &plan);
    assert_plan(&plan, "P1 ", RULE_GATEWAY_PRIMARY);
    wish.is_handed_over = false;
    gateway_make_plan(&wish, &after, &tries, mono_ms(5000), &plan);
    assert_plan(&plan, "A0 A2 ", RULE_GATEWAY_ATTACH);
}

static void
no_promotion_is_sent_while_pgpool_searches(void **state)
{
    const struct gateway_wish wish = wanted("aPS");
    struct gateway_facts before = seen("P--");
    struct gateway_facts searching = seen("-S-");
    struct gateway_tries tries = {0};
    struct gateway_plan plan;

    (void)state;
    before.is_one_server = searching.is_one_server = true;
    gateway_make_plan(&wish, &before, &tries, mono_ms(1000), &plan);
    gateway_make_plan(&wish, &searching, &tries, mono_ms(1500), &plan);
    assert_int_equal(plan.n, 0);
    gateway_make_plan(&wish, &searching, &tries, mono_ms(3000), &plan);
    assert_plan(&plan, "P1 ", RULE_GATEWAY_PRIMARY);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(differences_are_told_in_the_measured_order),
        cmocka_unit_test(a_gateway_that_does_not_balance_gets_one_server),
        cmocka_unit_test(after_a_planned_stop_the_successor_is_attached_first),
        cmocka_unit_test(after_a_planned_stop_the_standbys_wait_for_the_held_logins),
        cmocka_unit_test(no_promotion_is_sent_while_pgpool_searches),
        cmocka_unit_test(a_gateway_of_another_cluster_is_left_alone),
        cmocka_unit_test(who_tells_a_promotion_alone_attaches_at_the_next_look),
        cmocka_unit_test(what_does_not_help_is_tried_less_and_less),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
