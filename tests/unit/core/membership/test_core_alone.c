/*
 * Goal:   a forced failover ends with an acknowledged commit, whichever member is left and in
 *         whichever state, and HA_SYNC counts again as soon as a standby has caught up.
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

enum { N1, N2, N3, N };

static struct lab lab;

static void
begin(uint8_t failover, uint8_t sync)
{
    lab_init(&lab, N, 0, failover);
    for (unsigned i = 0; i < N; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab.nodes[i].config.on_return = ON_RETURN_NEVER;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), N1);
}

static bool
commits(unsigned at)
{
    const uint64_t before = lab.sim->n_acks;

    if (lab_primary(&lab) != (int)at || lab.nodes[at].pg.sync.is_closed) {
        return false;
    }
    postgres_write(&lab.nodes[at], 1);
    lab_run(&lab, 500);
    return lab.sim->n_acks != before;
}

static int
ask(unsigned at, struct event *e, uint8_t type)
{
    const uint64_t before = lab.nodes[at].n_replies;

    e->type = EVENT_REQUEST;
    e->request.token = 1;
    e->request.type = type;
    agent_give(&lab.nodes[at], e);
    lab_run(&lab, 20000);
    assert_int_equal(lab.nodes[at].n_replies, before + 1);
    return lab.nodes[at].last_reply_rc;
}

static int
force(unsigned last)
{
    struct event e = {.request = {.is_failover = true, .n_dead = N - 1}};

    for (unsigned i = 1; i < N; i++) {
        memcpy(e.request.dead[i - 1], lab_address(&lab, (last + i) % N), HA_ADDRESS_MAX);
    }
    return ask(last, &e, REQUEST_RECOVER);
}

static void
leave_only(unsigned last)
{
    for (unsigned i = 1; i < N; i++) {
        lab_power_off(&lab, (last + i) % N);
    }
    lab.nodes[last].is_stream_cut = false;
    lab_power_on(&lab, last);
    lab_run(&lab, 15000);
}

static void
bring_back(unsigned i)
{
    for (unsigned round = 0; round < 2; round++) { /* a member that was left out restarts */
        lab_power_on(&lab, i);
        lab_run(&lab, 15000);
    }
}

/* ---- what has happened to the survivor before ---- */

static void
nothing(unsigned last)
{
    (void)last;
}

static void
power_cut(unsigned last)
{
    lab_power_off(&lab, last);
}

static void
orderly_stop(unsigned last)
{
    lab_stop(&lab, last);
    lab_run(&lab, 10000);
}

static void
pause_of_cluster(unsigned last)
{
    assert_int_equal(ask(last, &(struct event){0}, REQUEST_PAUSE), HA_OK);
}

static void
missed_switchover(unsigned last)
{
    lab.nodes[last].is_stream_cut = true;
    lab_request_declare(&lab, N2, N2);
    lab_run(&lab, 5000);
}

/* A former primary has heard of its successor, and has not been rewound yet. */
static void
missed_failover(unsigned last)
{
    lab.nodes[last].is_stream_cut = true;
    (void)commits(N1);
    lab_power_off(&lab, last);
    lab_run(&lab, 5000);
    lab_request_declare(&lab, N2, N2);
    lab_run(&lab, 10000);
    assert_int_equal(lab_primary(&lab), N2);
    lab_power_off(&lab, N2);
    lab_power_on(&lab, last);
    lab_run(&lab, 1500);
}

static void
tag_nofailover(unsigned last)
{
    lab.nodes[last].config.is_nofailover = true;
    lab_power_off(&lab, last);
}

static void
tag_delay(unsigned last)
{
    lab.nodes[last].config.delay_ms = 3600000;
    lab_power_off(&lab, last);
}

static bool
goes_on(void (*past)(unsigned), unsigned last, uint8_t failover, uint8_t sync)
{
    begin(failover, sync);
    past(last);
    leave_only(last);
    if (force(last) == HA_OK && commits(last) && lab.violations == 0) {
        return true;
    }
    print_error("node %u, failover %u, sync %u: %s; %s\n",
                last + 1,
                failover,
                sync,
                lab.nodes[last].core.why,
                lab.nodes[last].core.governor_why);
    return false;
}

static void
every_survivor_takes_writes(void **state)
{
    static void (*const PASTS[])(unsigned) = {nothing,
                                              power_cut,
                                              orderly_stop,
                                              pause_of_cluster,
                                              missed_switchover,
                                              missed_failover,
                                              tag_nofailover,
                                              tag_delay};
    unsigned n_failed = 0;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(PASTS); i++) {
        for (uint8_t sync = 0; sync < SYNC_MODE_COUNT; sync++) {
            const uint8_t failover = sync % 2 == 0 ? FAILOVER_AUTO : FAILOVER_DECLARED;

            n_failed += !goes_on(PASTS[i], N1, failover, sync);
            n_failed += !goes_on(PASTS[i], N3, failover, sync);
        }
    }
    assert_int_equal(n_failed, 0);
}

static void
the_mode_returns_with_the_first_standby(void **state)
{
    (void)state;
    for (uint8_t sync = SYNC_QUORUM; sync <= SYNC_STRICT; sync++) {
        assert_true(goes_on(nothing, N3, FAILOVER_AUTO, sync));
        assert_false(lab.nodes[N3].core.state.is_never_alone);
        power_cut(N3);
        bring_back(N3);
        assert_true(commits(N3));
        bring_back(N1);
        assert_true(commits(N3));
        lab.nodes[N1].is_stream_cut = true;
        lab_run(&lab, 8000);
        assert_int_equal(lab_primary(&lab), N3);
        assert_false(commits(N3));
        assert_int_equal(lab.violations, 0);
    }
}

static int
list_only(unsigned at)
{
    struct event e = {.request = {.number = lab.nodes[at].core.state.generation}};

    e.request.list.n_members = 1;
    memcpy(e.request.list.primary, lab_address(&lab, at), HA_ADDRESS_MAX);
    memcpy(e.request.list.members[0].address, lab_address(&lab, at), HA_ADDRESS_MAX);
    return ask(at, &e, REQUEST_LIST);
}

static void
pin(unsigned at, struct pins pins)
{
    lab.nodes[at].config.pins = pins;
    lab.nodes[at].config.has_pins = true;
    agent_give_tags(&lab.nodes[at]);
    lab_run(&lab, 3000);
}

static void
only_a_survivor_may_be_listed_alone_under_quorum(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_QUORUM);
    assert_int_equal(list_only(N1), HA_EREFUSED);
    assert_true(goes_on(nothing, N1, FAILOVER_AUTO, SYNC_QUORUM));
    pin(N1, (struct pins){.mask = PIN_BIT(PIN_SYNC), .sync = SYNC_ON}); /* as 0.4.0 advised */
    assert_int_equal(lab.nodes[N1].core.state.declaration.sync, SYNC_ON);
    assert_int_equal(list_only(N1), HA_OK);
    pin(N1, (struct pins){0});
    assert_int_equal(lab.nodes[N1].core.state.declaration.sync, SYNC_QUORUM);
    assert_true(commits(N1));
}

static void
a_stricter_mode_in_the_survivors_file_is_suspended_too(void **state)
{
    (void)state;
    assert_true(goes_on(nothing, N3, FAILOVER_AUTO, SYNC_OFF));
    lab_power_off(&lab, N3);
    lab.nodes[N3].config.declaration.sync = SYNC_QUORUM;
    bring_back(N3);
    assert_int_equal(lab.nodes[N3].core.state.declaration.sync, SYNC_QUORUM);
    assert_true(commits(N3));
}

/* The members that return would have to copy from a member that has nothing. */
static void
a_member_without_data_is_not_forced(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, SYNC_QUORUM);
    lab_power_off(&lab, N3);
    lab_lose_disk(&lab, N3, false, true);
    leave_only(N3);
    assert_int_equal(force(N3), HA_EREFUSED);
    bring_back(N1);
    bring_back(N2);
    assert_true(commits(N1));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_survivor_takes_writes),
        cmocka_unit_test(the_mode_returns_with_the_first_standby),
        cmocka_unit_test(only_a_survivor_may_be_listed_alone_under_quorum),
        cmocka_unit_test(a_stricter_mode_in_the_survivors_file_is_suspended_too),
        cmocka_unit_test(a_member_without_data_is_not_forced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
