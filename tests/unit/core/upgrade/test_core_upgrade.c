/*
 * Goal:   a major upgrade ends with the old cluster or the new one, whole, whatever fails at
 *         whichever moment; both never acknowledge, and no acknowledged write is lost (INV-12).
 * Method: real cores on virtual time (tests/lib/corelab.h); tests/lib/sim/upgrade.c has the jobs
 *         and the oracle. The log's own refusals are tried on a state of that cluster.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "store/commands/apply.h"
#include "store/commands/snapshot.h"
#include "store/disk/durable.h"
#include "store/state/state_check.h"
#include "store/state/upgrade.h"
#include "tests/lib/corelab.h"

#define BOTH (UINT64_C(1) << 15 | UINT64_C(1) << 17)
#define STEP_MS 10

static struct lab lab;

static const struct state *
state_at(unsigned i)
{
    return &lab.nodes[i].core.state;
}

static void
found(unsigned n, uint8_t failover, uint8_t sync)
{
    lab_init(&lab, n, 0, failover);
    for (unsigned i = 0; i < n; i++) {
        lab.nodes[i].config.majors = BOTH;
        lab.nodes[i].config.declaration.sync = sync;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 30000));
    lab_run(&lab, 1000);
}

/* An agent that restarts itself is there again at once. */
static void
run(int64_t ms)
{
    for (int64_t t = 0; t < ms; t += STEP_MS) {
        size_t n_replaced = 0;

        lab_run(&lab, STEP_MS);
        for (unsigned i = 0; i < lab.sim->n; i++) {
            struct sim_node *n = &lab.nodes[i];

            if (!n->is_on && n->exit_status == 0) {
                lab_power_on(&lab, i);
            }
            n_replaced += n->upgrade.disk.old_number != 0 && n->pg.data == PG_DATA_EMPTY &&
                          n->core.rebuild.failures == 0;
        }
        assert_true(n_replaced <= 1);
    }
}

static void
ask(unsigned at, uint8_t step, uint8_t goal)
{
    struct event e = {.type = EVENT_REQUEST, .request = {.token = 1, .type = REQUEST_UPGRADE}};

    e.request.upgrade.step = step;
    e.request.upgrade.plan = (struct upgrade_plan){.to = 17, .goal = goal, .mode = UPGRADE_LINK};
    agent_give(&lab.nodes[at], &e);
}

static int
answer_to(unsigned at, uint8_t step, uint8_t goal)
{
    const uint64_t n_replies = lab.nodes[at].n_replies;

    ask(at, step, goal);
    run(300);
    assert_int_equal(lab.nodes[at].n_replies, n_replies + 1);
    return lab.nodes[at].last_reply_rc;
}

static bool
is_whole(void)
{
    const int p = lab_primary(&lab);
    const struct state *s = state_at(p < 0 ? 0 : (unsigned)p);

    for (unsigned i = 0; i < lab.sim->n; i++) {
        const struct sim_node *n = &lab.nodes[i];

        if (!n->is_on || n->pg.sysid != s->sysid || n->upgrade.disk.stage != STAGE_NONE ||
            ((int)i != p && !n->pg.is_streaming)) {
            return false;
        }
    }
    return p >= 0 && !upgrade_is_live(s) && !s->upgrade.needs_tending;
}

/* The major version with which all members end. */
static uint32_t
settle(void)
{
    for (unsigned i = 0; i < 1200 && !is_whole(); i++) {
        run(100);
    }
    assert_true(is_whole());
    const uint64_t n_acks = lab.sim->n_acks;

    for (unsigned i = 0; i < 300 && lab.sim->n_acks == n_acks; i++) {
        run(100);
    }
    assert_true(lab.sim->n_acks > n_acks);
    assert_int_equal(lab.violations, 0);
    return upgrade_programs(&lab.nodes[0]);
}

static void
five_members_are_upgraded_and_keep_their_old_data_until_told(void **unused)
{
    (void)unused;
    found(5, FAILOVER_AUTO, SYNC_QUORUM);
    assert_int_equal(answer_to(1, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_ALL), HA_EREFUSED);
    assert_int_equal(answer_to(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_ALL), HA_OK);
    assert_int_equal(settle(), 17);
    assert_int_equal(state_at(0)->reign, 1);
    assert_int_equal(answer_to(2, UPGRADE_STEP_UNDO, 0), HA_EREFUSED);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(lab.nodes[i].upgrade.disk.old_number, 1);
    }
    assert_int_equal(answer_to(2, UPGRADE_STEP_FINISH, 0), HA_OK);
    run(1000);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(lab.nodes[i].upgrade.disk.old_number, 0);
    }
    lab_request_declare(&lab, 1, 3);
    assert_true(lab_run_until_healthy(&lab, 3, 30000));
    assert_int_equal(lab.violations, 0);
}

static void
a_check_stops_nothing_and_a_job_that_fails_is_undone(void **unused)
{
    (void)unused;
    found(3, FAILOVER_DECLARED, SYNC_OFF);
    ask(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_CHECK);
    for (unsigned i = 0; i < 200; i++) {
        run(STEP_MS);
        assert_int_equal(lab_primary(&lab), 0);
    }
    assert_int_equal(upgrade_phase(state_at(1)), UPGRADE_CHECKED);
    for (unsigned job = JOB_PREPARE; job <= JOB_CONVERT; job++) {
        lab.nodes[0].upgrade.failing_job = (uint8_t)job;
        assert_int_equal(answer_to(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_ALL), HA_OK);
        assert_int_equal(settle(), 15);
        assert_string_equal(state_at(0)->upgrade.why, "it is broken");
    }
    lab.nodes[0].upgrade.failing_job = JOB_NONE;
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = true;
    assert_int_equal(answer_to(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_ALL), HA_OK);
    run(8000);
    lab.nodes[1].is_stream_cut = lab.nodes[2].is_stream_cut = false;
    assert_int_equal(settle(), 15);
    assert_non_null(strstr(state_at(0)->upgrade.why, "no standby has the primary's last WAL"));
}

static void
what_cannot_go_on_says_so(void **unused)
{
    (void)unused;
    found(3, FAILOVER_DECLARED, SYNC_OFF);
    lab_power_off(&lab, 2);
    lab.nodes[2].config.majors = UINT64_C(1) << 15;
    lab_power_on(&lab, 2);
    run(5000);
    lab.nodes[0].upgrade.failing_job = JOB_MOVE;
    assert_int_equal(answer_to(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_HOLD), HA_OK);
    run(20000);
    assert_int_equal(lab.nodes[0].core.rule, RULE_UPGRADE_HELD);
    assert_int_equal(answer_to(1, UPGRADE_STEP_SWITCH, 0), HA_EREFUSED);
    assert_int_equal(answer_to(0, UPGRADE_STEP_SWITCH, 0), HA_OK);
    run(2000);
    assert_int_equal(lab.nodes[0].core.rule, RULE_UPGRADE_STEP_FAILS);
    assert_int_equal(lab.nodes[1].core.rule, RULE_OLD_MAJOR_WAITS);
    lab.nodes[0].upgrade.failing_job = JOB_NONE;
    run(20000);
    assert_int_equal(lab.nodes[2].core.rule, RULE_MAJOR_MISSING);
    assert_int_equal(answer_to(0, UPGRADE_STEP_FINISH, 0), HA_EREFUSED);
    lab_power_off(&lab, 2);
    lab.nodes[2].config.majors = BOTH;
    lab_power_on(&lab, 2);
    assert_int_equal(settle(), 17);
}

enum mishap { POWER, POWER_OF_ALL, CUT, UNDO, SIGNAL, CRASH, MISHAP_COUNT };

static void
suffer(enum mishap mishap)
{
    const unsigned n_off = mishap == POWER ? 1 : mishap == POWER_OF_ALL ? lab.sim->n : 0;

    for (unsigned i = 0; i < n_off; i++) {
        lab_power_off(&lab, i);
        lab.nodes[i].exit_status = -1;
    }
    lab_cut(&lab, 0, mishap == CUT);
    if (mishap == UNDO) {
        ask(1, UPGRADE_STEP_UNDO, 0);
    } else if (mishap == SIGNAL) {
        lab_stop(&lab, 0);
    } else if (mishap == CRASH) {
        lab_crash_postgres(&lab, 0);
    }
    run(mishap == POWER_OF_ALL ? 100 : 4000);
    lab_cut(&lab, 0, false);
    for (unsigned i = 0; i < n_off; i++) {
        lab_power_on(&lab, i);
    }
}

/* Changes with each step of the holder. */
static unsigned
step_of_holder(void)
{
    const struct sim_node *n = &lab.nodes[0];

    return (unsigned)n->upgrade.disk.stage << 12 | (unsigned)n->core.state.upgrade.phase << 8 |
           (unsigned)n->pg.run << 4 | (unsigned)n->is_on << 1 | (n->pg.sysid > UINT32_MAX);
}

/* False if the upgrade has fewer steps. */
static bool
run_to_step(unsigned step)
{
    for (unsigned ms = 0; step > 0 && ms < 5000; ms++) {
        const unsigned before = step_of_holder();

        if (!lab.nodes[0].is_on) {
            lab_power_on(&lab, 0);
        }
        lab_run(&lab, 1);
        step -= step_of_holder() != before;
    }
    return step == 0;
}

static void
each_mishap_at_each_step_leaves_one_cluster_whole(void **unused)
{
    (void)unused;
    for (unsigned mishap = 0; mishap < MISHAP_COUNT; mishap++) {
        unsigned n_new = 0;
        unsigned step = 1;

        for (;; step++) {
            found(3, FAILOVER_AUTO, (step + mishap) % 2 == 0 ? SYNC_ON : SYNC_OFF);
            ask(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_ALL);
            if (!run_to_step(step)) {
                break;
            }
            const uint64_t n_replies = lab.nodes[1].n_replies;

            suffer(mishap);
            const uint32_t major = settle();

            if (lab.nodes[1].n_replies != n_replies) {
                assert_int_equal(major, lab.nodes[1].last_reply_rc == HA_OK ? 15 : 17);
            }
            n_new += major == 17;
        }
        assert_in_range(n_new, 1, step - 2);
    }
}

/* A state directory that is as old as it can be: the disk has gone on since. */
static void
a_holder_that_remembers_nothing_of_it_asks_the_log(void **unused)
{
    (void)unused;
    for (unsigned is_done = 0; is_done <= 1; is_done++) {
        found(2, FAILOVER_DECLARED, SYNC_OFF);
        const struct state old = *state_at(0);
        const uint64_t index = lab.nodes[0].core.state_index;

        ask(0, UPGRADE_STEP_BEGIN, is_done ? UPGRADE_GOAL_ALL : UPGRADE_GOAL_HOLD);
        run(2000); /* before Raft's first snapshot, which would have the outcome */
        lab_power_off(&lab, 0);
        lab_cut(&lab, 0, true);
        assert_int_equal(state_cache_save(fs_mem_fs(lab.nodes[0].disk), SIM_DIR, &old, index),
                         HA_OK);
        lab_power_on(&lab, 0);
        run(8000);
        assert_int_equal(lab.nodes[0].core.rule, RULE_UPGRADE_AWAITS_LOG);
        lab_cut(&lab, 0, false);
        run(8000);
        if (!is_done) {
            assert_int_equal(answer_to(0, UPGRADE_STEP_SWITCH, 0), HA_OK);
        }
        assert_int_equal(settle(), 17);
    }
}

static int
apply_step(struct state *s, uint64_t origin, uint8_t step)
{
    const struct command c = {
        .type = COMMAND_UPGRADE,
        .origin = origin,
        .upgrade = {.number = s->upgrade.number, .sysid = s->upgrade.sysid, .step = step}};

    return apply_command(s, &c);
}

static void
the_log_takes_the_switch_or_the_way_back_and_never_both(void **unused)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    static struct state s;
    static struct state read;

    (void)unused;
    found(3, FAILOVER_AUTO, SYNC_ON);
    ask(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_HOLD);
    run(5000);
    const struct state held = *state_at(1);
    const uint64_t other = lab.nodes[1].core.durable.id;
    struct command appoint = {
        .type = COMMAND_APPOINT,
        .appoint = {.reign = held.reign + 1, .holder = other, .epoch = held.sync_epoch}};

    s = held;
    assert_int_equal(apply_step(&s, other, UPGRADE_STEP_SWITCH), HA_EREFUSED);
    assert_int_equal(apply_step(&s, other, UPGRADE_STEP_UNDO), HA_OK);
    assert_int_equal(apply_step(&s, s.holder, UPGRADE_STEP_SWITCH), HA_EREFUSED);
    s = held;
    assert_int_equal(apply_command(&s, &appoint), HA_OK);
    assert_int_equal(apply_step(&s, s.holder, UPGRADE_STEP_SWITCH), HA_EREFUSED);
    s = held;
    assert_int_equal(apply_step(&s, s.holder, UPGRADE_STEP_SWITCH), HA_OK);
    assert_int_equal(apply_step(&s, other, UPGRADE_STEP_UNDO), HA_EREFUSED);
    assert_int_equal(apply_command(&s, &appoint), HA_EREFUSED);
    assert_int_equal(snapshot_decode(&read, bytes, snapshot_encode(&s, bytes, sizeof bytes)),
                     HA_OK);
    assert_memory_equal(&read.upgrade, &s.upgrade, sizeof s.upgrade);
    assert_null(state_succession_fault(&held, &s, 1));
    assert_non_null(state_succession_fault(&s, &held, 1));
}

static void
ask_for_one_copy(void)
{
    struct event e = {.type = EVENT_REQUEST, .request = {.token = 1, .type = REQUEST_UPGRADE}};

    e.request.upgrade.plan =
        (struct upgrade_plan){.to = 17, .mode = UPGRADE_LINK, .allows_one_copy = true};
    agent_give(&lab.nodes[0], &e);
}

static void
commits_go_on_without_a_standby_only_with_consent(void **unused)
{
    (void)unused;
    for (unsigned has_consent = 0; has_consent < 2; has_consent++) {
        found(3, FAILOVER_AUTO, SYNC_QUORUM);
        lab.nodes[1].ails[AIL_COPIES_FAIL] = lab.nodes[2].ails[AIL_COPIES_FAIL] = true;
        if (has_consent) {
            ask_for_one_copy();
        } else {
            ask(0, UPGRADE_STEP_BEGIN, UPGRADE_GOAL_ALL);
        }
        run(15000);
        const uint64_t n_acks = lab.sim->n_acks;

        run(5000);
        assert_int_equal(lab.sim->n_acks > n_acks, has_consent);
        lab.nodes[1].ails[AIL_COPIES_FAIL] = lab.nodes[2].ails[AIL_COPIES_FAIL] = false;
        assert_int_equal(settle(), 17);
        run(5000);
        assert_false(state_at(0)->is_sync_suspended);
    }
}

static void
full_standbys_make_room_one_after_the_other(void **unused)
{
    (void)unused;
    found(3, FAILOVER_AUTO, SYNC_QUORUM);
    lab.nodes[1].fits_one_copy = lab.nodes[2].fits_one_copy = true;
    ask_for_one_copy();
    for (unsigned ms = 0; ms < 60000; ms += STEP_MS) {
        unsigned n_with_data = 0;

        run(STEP_MS);
        for (const struct sim_node *n = lab.nodes + 1; n < lab.nodes + 3; n++) {
            n_with_data += n->pg.data != PG_DATA_EMPTY || n->upgrade.disk.old_number != 0;
        }
        assert_int_not_equal(n_with_data, 0);
    }
    assert_int_equal(settle(), 17);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_log_takes_the_switch_or_the_way_back_and_never_both),
        cmocka_unit_test(five_members_are_upgraded_and_keep_their_old_data_until_told),
        cmocka_unit_test(a_check_stops_nothing_and_a_job_that_fails_is_undone),
        cmocka_unit_test(what_cannot_go_on_says_so),
        cmocka_unit_test(a_holder_that_remembers_nothing_of_it_asks_the_log),
        cmocka_unit_test(each_mishap_at_each_step_leaves_one_cluster_whole),
        cmocka_unit_test(commits_go_on_without_a_standby_only_with_consent),
        cmocka_unit_test(full_standbys_make_room_one_after_the_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
