/*
 * Goal:   each event is announced by exactly one member, "back" follows "lost", and a cluster at
 *         rest, or one that only switches over, raises no alarm.
 * Method: real cores on virtual time (corelab.h), each with a detector that looks every 10 ms.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/events/detector.h"
#include "tests/lib/corelab.h"

enum { N = 3 };

static struct lab lab;
static struct detector detectors[N];
static bool is_on[N];
static unsigned n_announced[HAPPENED_KIND_COUNT];

static void
on_event(void *data, const struct cluster_event *event)
{
    (void)data;
    n_announced[event->kind] += event->is_announced_here && event->kind != HAPPENED_ROLE_CHANGE;
}

static void
power(unsigned i, bool on)
{
    (on ? lab_power_on : lab_power_off)(&lab, i);
    is_on[i] = on;
    if (on) {
        detector_init(&detectors[i], &lab.nodes[i].core, on_event, NULL);
    }
}

/* Lets time pass; these events, and no others, must be announced. They are in the enum's order. */
static void
expect(int64_t ms, const char *events)
{
    char announced[1024] = "";

    memset(n_announced, 0, sizeof n_announced);
    for (int64_t passed = 0; passed < ms; passed += 10) {
        lab_run(&lab, 10);
        for (unsigned i = 0; i < N; i++) {
            if (is_on[i]) {
                detector_follow(&detectors[i], &lab.nodes[i].core);
            }
        }
    }
    for (unsigned kind = 0; kind < HAPPENED_KIND_COUNT; kind++) {
        for (unsigned i = 0; i < n_announced[kind]; i++) {
            const size_t len = strlen(announced);

            (void)snprintf(
                announced + len, sizeof announced - len, "%s ", cluster_event_name((uint8_t)kind));
        }
    }
    assert_string_equal(announced, events);
}

static void
begin(uint8_t failover)
{
    lab_init(&lab, N, 0, failover);
    for (unsigned i = 0; i < N; i++) {
        power(i, true);
    }
    expect(30000, "first_primary ");
}

static void
rest_and_a_switchover_raise_no_alarm(void **unused)
{
    (void)unused;
    begin(FAILOVER_DECLARED);
    expect(120000, "");
    lab_request_declare(&lab, 0, 1);
    expect(30000, "switchover_begin switchover_end ");
    assert_string_equal(detectors[0].role, "replica");
    assert_string_equal(detectors[1].role, "primary");
}

static void
a_failover_and_the_return_are_announced_once(void **unused)
{
    (void)unused;
    begin(FAILOVER_AUTO);
    power(0, false);
    expect(30000, "failover node_lost readiness_lost ");
    power(0, true);
    expect(30000, "node_back readiness_back ");
}

static void
a_member_that_is_cut_off_blames_nobody_else(void **unused)
{
    (void)unused;
    begin(FAILOVER_DECLARED);
    lab_request_declare(&lab, 0, 2);
    expect(30000, "switchover_begin switchover_end ");
    lab_cut(&lab, 0, true);
    expect(30000, "node_lost readiness_lost majority_lost ");
    lab_cut(&lab, 0, false);
    expect(30000, "node_back readiness_back majority_back ");
}

static void
a_lost_primary_is_explained_until_it_is_back(void **unused)
{
    struct cluster_event outage;

    (void)unused;
    begin(FAILOVER_DECLARED);
    power(0, false);
    expect(30000, "primary_lost node_lost ");
    for (unsigned i = 1; i < N; i++) {
        assert_true(detector_explain_outage(&detectors[i], &lab.nodes[i].core, &outage));
        assert_non_null(strstr(outage.text, "Start that member again, or choose another primary"));
    }
    power(0, true);
    expect(30000, "primary_back node_back ");
    assert_false(detector_explain_outage(&detectors[1], &lab.nodes[1].core, &outage));
}

/* The log reaches it piece by piece, long after its start, and ends before its own admission. */
static void
a_reinstalled_member_announces_nothing_of_the_old_log(void **unused)
{
    static struct core core;
    struct detector detector;

    (void)unused;
    begin(FAILOVER_DECLARED);
    core = lab.nodes[0].core;
    core.durable.id++;
    memset(&core.state, 0, sizeof core.state);
    detector_init(&detector, &core, on_event, NULL);
    memset(n_announced, 0, sizeof n_announced);
    for (unsigned step = 0; step < 3; step++) {
        core.state = lab.nodes[0].core.state;
        core.state.is_paused = step == 1;
        core.now = mono_add(core.now, 1000);
        detector_follow(&detector, &core);
    }
    assert_int_equal(detector.reign, core.state.reign);
    for (unsigned kind = 0; kind < HAPPENED_KIND_COUNT; kind++) {
        assert_int_equal(n_announced[kind], 0);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rest_and_a_switchover_raise_no_alarm),
        cmocka_unit_test(a_failover_and_the_return_are_announced_once),
        cmocka_unit_test(a_member_that_is_cut_off_blames_nobody_else),
        cmocka_unit_test(a_lost_primary_is_explained_until_it_is_back),
        cmocka_unit_test(a_reinstalled_member_announces_nothing_of_the_old_log),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
