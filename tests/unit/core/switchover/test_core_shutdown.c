/*
 * Goal:   when all members are told to stop, in any order and seconds apart, the last record of
 *         the primary reaches a standby and the log. The primary then resumes without a promotion,
 *         and any other majority serves after the boot grace.
 * Method: real cores on virtual time (tests/lib/corelab.h), under the simulator's oracle.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/corelab.h"

#define N 3
#define STOP_MS 5000
#define GRACE_MS 60000

static struct lab lab;

static void
begin(unsigned n_witnesses, uint8_t failover, uint8_t sync)
{
    lab_init(&lab, N, n_witnesses, failover);
    for (unsigned i = 0; i < N; i++) {
        lab.nodes[i].config.declaration.sync = sync;
        lab.nodes[i].config.boot_grace_ms = GRACE_MS;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 12000);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
terminate(unsigned i)
{
    agent_give(&lab.nodes[i], &(struct event){.type = EVENT_STOP, .stop.takes_turn = true});
}

/* `order` counts through the permutations. Returns the last primary. */
static unsigned
shut_down(unsigned order, int64_t gap_ms)
{
    unsigned last = 0;

    for (unsigned i = 0; i < N; i++) {
        lab_run(&lab, i == 0 ? 0 : gap_ms);
        terminate((order + i * (1 + order / N)) % N);
    }
    for (unsigned ms = 0; lab.nodes[0].is_on || lab.nodes[1].is_on || lab.nodes[2].is_on;
         ms += 10) {
        assert_in_range(ms, 0, STOP_MS);
        last = lab_primary(&lab) < 0 ? last : (unsigned)lab_primary(&lab);
        lab_run(&lab, 10);
    }
    return last;
}

static void
stop_and_start(unsigned n_witnesses, uint8_t failover, uint8_t sync)
{
    static const int64_t GAPS_MS[] = {0, 300, 4000};

    for (unsigned i = 0; i < 2 * N * HA_COUNT_OF(GAPS_MS); i++) {
        begin(n_witnesses, failover, sync);
        const unsigned last = shut_down(i % (2 * N), GAPS_MS[i / (2 * N)]);
        const struct state *s = &lab.nodes[last].core.state;
        const uint64_t timeline = s->timeline;
        const uint64_t last_lsn = lab.nodes[last].core.pg.checkpoint_lsn;

        assert_true(s->is_opened);
        assert_true(s->position.required_lsn > last_lsn);
        for (unsigned j = 0; j < N; j++) {
            if (j != last || failover != FAILOVER_AUTO) {
                lab_power_on(&lab, j);
            }
        }
        assert_true(lab_run_until_healthy(
            &lab, -1, failover == FAILOVER_AUTO ? 2 * GRACE_MS : GRACE_MS / 4));
        s = &lab.nodes[lab_primary(&lab)].core.state;
        assert_true(s->timeline == timeline || s->fork_lsn > last_lsn);
        assert_int_equal(lab.violations, 0);
    }
}

static void
three_databases_start_without_the_last_primary(void **unused)
{
    (void)unused;
    stop_and_start(0, FAILOVER_AUTO, SYNC_OFF);
    stop_and_start(0, FAILOVER_AUTO, SYNC_STRICT);
}

static void
the_only_standby_starts_without_the_last_primary(void **unused)
{
    (void)unused;
    stop_and_start(1, FAILOVER_AUTO, SYNC_OFF);
    stop_and_start(1, FAILOVER_AUTO, SYNC_ON);
}

static void
the_declared_policy_records_the_end_too(void **unused)
{
    (void)unused;
    stop_and_start(0, FAILOVER_DECLARED, SYNC_OFF);
    stop_and_start(1, FAILOVER_DECLARED, SYNC_OFF);
}

static void
check_resumes(unsigned last)
{
    const uint32_t timeline = lab.nodes[last].core.state.timeline;

    lab_power_on(&lab, last);
    assert_true(lab_run_until_healthy(&lab, (int)last, GRACE_MS / 4));
    assert_int_equal(lab.nodes[last].core.state.timeline, timeline);
    assert_int_equal(lab.violations, 0);
}

static void
the_last_primary_resumes_on_its_timeline_though_it_boots_last(void **unused)
{
    (void)unused;
    for (unsigned order = 0; order < 2 * N; order++) {
        begin(0, FAILOVER_AUTO, order % 2 == 0 ? SYNC_QUORUM : SYNC_OFF);
        const unsigned last = shut_down(order, 300);

        lab_power_on(&lab, (last + 1) % N);
        lab_power_on(&lab, (last + 2) % N);
        lab_run(&lab, 10000);
        check_resumes(last);
    }
}

static void
a_primary_without_a_successor_resumes_on_its_timeline(void **unused)
{
    (void)unused;
    begin(1, FAILOVER_AUTO, SYNC_OFF);
    lab_power_off(&lab, 1);
    lab_run(&lab, 1000);
    lab_stop(&lab, 0);
    lab_run(&lab, 10000);
    check_resumes(0);
}

static void
the_only_standby_stops_when_no_other_signal_comes(void **unused)
{
    (void)unused;
    begin(1, FAILOVER_AUTO, SYNC_OFF);
    terminate(1);
    lab_run(&lab, 8000);
    assert_false(lab.nodes[1].is_on);
    assert_int_equal(lab_primary(&lab), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_databases_start_without_the_last_primary),
        cmocka_unit_test(the_only_standby_starts_without_the_last_primary),
        cmocka_unit_test(the_declared_policy_records_the_end_too),
        cmocka_unit_test(the_last_primary_resumes_on_its_timeline_though_it_boots_last),
        cmocka_unit_test(a_primary_without_a_successor_resumes_on_its_timeline),
        cmocka_unit_test(the_only_standby_stops_when_no_other_signal_comes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
