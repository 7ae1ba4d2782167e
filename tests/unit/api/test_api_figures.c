/*
 * Goal:   what happens between two scrapes is counted, and a planned stop is no lapse.
 * Method: the fields of a core are set as its steps would leave them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/api/metrics/api_figures.h"

static struct core core;
static struct effect_list effects;
static const struct event TICK = {.type = EVENT_TICK};

static void
step(struct api_figures *f, int64_t now_ms, int64_t deadline_ms)
{
    core.now.ms = now_ms;
    core.lease.deadline.ms = deadline_ms;
    api_figures_observe(f, &core, &TICK, &effects);
}

/* -1 = there is none. */
static int64_t
margin_at(const struct api_figures *f, int64_t now_ms)
{
    int64_t margin_ms = 0;

    return api_figures_margin(f, (struct mono){now_ms}, &margin_ms) ? margin_ms : -1;
}

static void
a_late_renewal_shows_for_a_minute_at_least(void **state)
{
    struct api_figures f = {0};

    (void)state;
    step(&f, 1000, 3000);
    assert_int_equal(margin_at(&f, 1000), -1);
    for (int64_t at = 1500; at <= 200000; at += 500) {
        if (at < 59000 || at >= 60000) { /* two renewals are missing */
            step(&f, at, at + 2000);
        }
        if (at >= 60000 && at <= 120000) {
            assert_int_equal(margin_at(&f, at), 500);
        }
    }
    assert_int_equal(margin_at(&f, 200000), 1500);
    assert_int_equal(margin_at(&f, 400000), -1);
    assert_int_equal(f.n_lapses, 0);
}

static void
a_lapse_counts_once_and_a_release_never(void **state)
{
    struct api_figures f = {0};

    (void)state;
    step(&f, 1000, 3000);
    step(&f, 2000, 0);
    step(&f, 4000, 0);
    assert_int_equal(f.n_lapses, 0);
    step(&f, 5000, 7000);
    step(&f, 7000, 7000);
    step(&f, 7100, 7000);
    assert_int_equal(f.n_lapses, 1);
    assert_int_equal(margin_at(&f, 7100), 0);
    step(&f, 8000, 10000);
    step(&f, 11000, 12500); /* the agent was stalled, and has a new lease in its first step */
    assert_int_equal(f.n_lapses, 2);
}

static void
elections_and_commits_are_counted(void **state)
{
    struct api_figures f = {0};
    struct event done = {.type = EVENT_PROPOSED};

    (void)state;
    for (core.raft.term = 1; core.raft.term <= 4; core.raft.term++) {
        core.raft.leader = core.raft.term % 2;
        step(&f, 1000, 0);
        step(&f, 1000, 0);
    }
    assert_int_equal(f.n_elections, 2);
    effects.at[effects.n++].type = EFFECT_PROPOSE;
    step(&f, 2000, 0);
    effects.n = 0;
    core.now.ms = 2012;
    api_figures_observe(&f, &core, &done, &effects);
    done.proposed.rc = HA_ENOTLEADER;
    api_figures_observe(&f, &core, &done, &effects);
    assert_int_equal(f.n_commits, 1);
    assert_int_equal(f.commits_ms, 12);
    assert_int_equal(f.n_failed, 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_renewal_shows_for_a_minute_at_least),
        cmocka_unit_test(a_lapse_counts_once_and_a_release_never),
        cmocka_unit_test(elections_and_commits_are_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
