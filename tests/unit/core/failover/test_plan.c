/*
 * Goal:   a plan tells what the governor will do: its first decision is the one that the governor
 *         takes when the request is really made, and its end is how it then ends.
 * Method: the scenes of the governor's own test, one request each; then clusters of real cores,
 *         whose twin goes on with the request while the plan is compared with what becomes of it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/core/failover/governor.h"
#include "agent/core/failover/plan.h"
#include "tests/lib/corelab.h"
#include "tests/unit/core/governor_scenes.h"

static struct event
request(uint8_t type, const char *primary)
{
    struct event e = {.type = EVENT_REQUEST};

    e.request.type = type;
    e.request.is_anew = true;
    (void)snprintf(e.request.primary, sizeof e.request.primary, "%s", primary);
    return e;
}

static void
n3_does_not_replay(struct core *core)
{
    status_of(core, N3)->pg.replay = PG_REPLAY_PAUSED;
}

static void
two_have_just_restarted(struct core *core)
{
    status_of(core, N2)->is_quiet = status_of(core, N3)->is_quiet = true;
}

static void
n1_has_a_logical_slot(struct core *core)
{
    (void)snprintf(status_of(core, N1)->pg.logical_slots, PG_PENDING_MAX, "orders");
}

static void
n2_lacks_the_copy_of_a_slot(struct core *core)
{
    (void)snprintf(status_of(core, N2)->pg.logical_slots, PG_PENDING_MAX, "feed");
}

static void
n1_has_unlogged_tables(struct core *core)
{
    status_of(core, N1)->pg.has_unlogged_rows = true;
    (void)snprintf(status_of(core, N1)->pg.unlogged.stranded, UNLOGGED_NAMES_MAX, "cache");
}

static void
lost_while_commits_waited_for_nobody(struct core *core)
{
    lost_and_both_of_the_set_are_here(core);
    status_of(core, N1)->sync = SYNC_PHASE_UNASKED;
}

struct row {
    const char *name;
    void (*set)(struct core *core);
    unsigned to;
    uint8_t kind;     /* enum plan_kind */
    uint16_t rule;    /* that one of the steps says, or the wait; 0 = any */
    const char *said; /* in a step, in the wait, or of what is at risk */
};

static const struct row ROWS[] = {
    /* clang-format off */
    {"it is so", all_is_well, N1, PLAN_NOTHING, 0, "nothing"},
    {"a switchover", all_is_well, N3, PLAN_SWITCHOVER, 221, "10.0.0.1 runs a checkpoint"},
    {"its failure", all_is_well, N2, PLAN_SWITCHOVER, 221, "if a step fails, 10.0.0.1 continues as the primary"},
    {"paused", n3_is_declared_and_paused, N3, PLAN_WAITS, 220, "the cluster is paused"},
    {"too far behind", n3_is_declared_and_lags, N3, PLAN_WAITS, 220, "too far behind"},
    {"replay paused", n3_does_not_replay, N3, PLAN_WAITS, 220, "its WAL replay is paused"},
    {"no majority could grant", two_have_just_restarted, N3, PLAN_WAITS, 220, "just restarted"},
    {"away", n3_is_declared_and_away, N3, PLAN_WAITS, 220, "it does not respond"},
    {"called off", n3_is_declared_after_one_called_off, N3, PLAN_WAITS, 0, "a moment ago"},
    {"lost, auto", lost, N2, PLAN_FAILOVER, 250, "commits on 10.0.0.1 that no standby"},
    {"lost, the lost one", lost_under_declared, N1, PLAN_WAITS, 230, "waiting for 10.0.0.1 to return"},
    {"lost, another", lost_under_declared, N3, PLAN_FAILOVER, 232, "10.0.0.3 is copying the newest WAL"},
    {"lost, another that is away", lost_and_n3_is_declared_and_away, N3, PLAN_WAITS, 231, "it does not respond"},
    {"lost, one still streams", lost_and_one_holds_on, N2, PLAN_FAILOVER, 234, "10.0.0.2 is promoted"},
    {"lost, all of the set are here", lost_and_both_of_the_set_are_here, N2, PLAN_FAILOVER, 250, "nothing that was committed"},
    {"lost, one of the set is away", lost_and_one_of_the_set_is_away, N2, PLAN_WAITS, 235, "synchronous standbys"},
    {"lost, and the rule was set aside", lost_while_commits_waited_for_nobody, N2, PLAN_FAILOVER, 250, "commits on 10.0.0.1 that no standby"},
    {"a logical slot", n1_has_a_logical_slot, N2, PLAN_SWITCHOVER, 221, "the logical replication slots orders"},
    {"a slot without a copy", n2_lacks_the_copy_of_a_slot, N2, PLAN_SWITCHOVER, 221, "the logical replication slots feed"},
    {"a slot with a copy", n2_lacks_the_copy_of_a_slot, N3, PLAN_SWITCHOVER, 221, "nothing"},
    {"unlogged tables", n1_has_unlogged_tables, N2, PLAN_SWITCHOVER, 221, "the rows of unlogged tables"},
    {"a planned stop", stopped_and_n3_has_it_all, N3, PLAN_FAILOVER, 250, "nothing"},
    /* clang-format on */
};

static bool
says(const struct plan *plan, const struct row *row)
{
    bool has_rule = row->rule == 0 || plan->waits.rule == row->rule;
    bool has_text =
        strstr(plan->waits.text, row->said) != NULL || strstr(plan->risk, row->said) != NULL;

    for (uint32_t i = 0; i < plan->n_steps; i++) {
        has_rule |= plan->steps[i].rule == row->rule;
        has_text |= strstr(plan->steps[i].text, row->said) != NULL;
    }
    return has_rule && has_text && plan->kind == row->kind;
}

static void
show(const char *name, const struct plan *plan)
{
    print_error("\"%s\": kind %u, risk %s\n", name, plan->kind, plan->risk);
    for (uint32_t i = 0; i < plan->n_steps; i++) {
        print_error("  %u %s\n", plan->steps[i].rule, plan->steps[i].text);
    }
    print_error("  waits: %u %s\n", plan->waits.rule, plan->waits.text);
}

static void
each_scene_is_told_to_its_end(void **state)
{
    static struct core core;
    static struct core before;
    struct plan plan;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const struct event e = request(REQUEST_DECLARE, SCENE_IPS[ROWS[i].to]);

        scene_healthy(&core, N2);
        ROWS[i].set(&core);
        before = core;
        assert_int_equal(core_plan(&core, &e, &plan), HA_OK);
        assert_memory_equal(&core, &before, sizeof core);
        if (!says(&plan, &ROWS[i])) {
            show(ROWS[i].name, &plan);
        }
        assert_true(says(&plan, &ROWS[i]));
    }
}

static void
a_pause_and_its_end_are_told_too(void **state)
{
    static struct core core;
    struct event e = request(REQUEST_RESUME, "");
    struct plan plan;

    (void)state;
    scene_healthy(&core, N2);
    lost_and_paused(&core);
    assert_int_equal(core_plan(&core, &e, &plan), HA_OK);
    assert_int_equal(plan.kind, PLAN_FAILOVER);
    assert_string_equal(plan.steps[0].text, "the cluster is resumed");
    scene_healthy(&core, N2);
    lost(&core);
    e = request(REQUEST_PAUSE, "");
    assert_int_equal(core_plan(&core, &e, &plan), HA_OK);
    assert_int_equal(plan.kind, PLAN_WAITS);
    assert_int_equal(plan.waits.rule, 210);
}

/* What a request for a switchover comes to, so long after the third that was called off. */
static uint8_t
after_three_called_off(int64_t ms, uint8_t type, unsigned to)
{
    static struct core core;
    const struct event e = request(type, SCENE_IPS[to]);
    struct plan plan;

    scene_healthy(&core, N2);
    declare(&core, N3);
    core.now.ms -= ms;
    for (unsigned i = 0; i < 3; i++) {
        governor_on_handover_off(&core);
    }
    core.now.ms += ms;
    assert_int_equal(core_plan(&core, &e, &plan), HA_OK);
    return plan.kind;
}

static void
a_switchover_that_fails_is_tried_ever_more_rarely(void **state)
{
    (void)state;
    assert_int_equal(after_three_called_off(39000, REQUEST_RESUME, N3), PLAN_WAITS);
    assert_int_equal(after_three_called_off(41000, REQUEST_RESUME, N3), PLAN_SWITCHOVER);
    assert_int_equal(after_three_called_off(11000, REQUEST_DECLARE, N2), PLAN_SWITCHOVER);
}

static void
who_does_not_judge_plans_nothing(void **state)
{
    static struct core core;
    const struct event e = request(REQUEST_DECLARE, SCENE_IPS[N3]);
    struct plan plan;

    (void)state;
    scene_healthy(&core, N2);
    not_the_leader(&core);
    assert_int_equal(core_plan(&core, &e, &plan), HA_ENOTLEADER);
    scene_healthy(&core, N2);
    just_woken(&core);
    assert_int_equal(core_plan(&core, &e, &plan), HA_ENOTLEADER);
    scene_healthy(&core, N2);
    no_cluster_yet(&core);
    assert_int_equal(core_plan(&core, &e, &plan), HA_EREFUSED);
}

/* ---- clusters ---- */

static struct lab lab;

/* Something happens to a random member, and its effects settle. */
static void
disturb(unsigned dice)
{
    const unsigned i = dice / 8 % lab.sim->n;

    switch (dice % 8) {
    case 0:
    case 1:
        lab_power_off(&lab, i);
        break;
    case 2:
        lab_cut(&lab, i, true);
        break;
    case 3:
        lab_cut(&lab, i, false);
        break;
    case 4:
        if (lab.nodes[i].is_on) {
            lab_crash_postgres(&lab, i);
        }
        break;
    case 5:
        if (lab.nodes[i].is_on) {
            lab_request(&lab, i, dice / 64 % 2 == 0 ? REQUEST_PAUSE : REQUEST_RESUME);
        }
        break;
    default:
        if (!lab.nodes[i].is_on) {
            lab_power_on(&lab, i);
        }
        break;
    }
    lab_run(&lab, 7000);
}

/* What becomes of the reign next, by what the leader knows; 0 = nothing for so long. */
static uint8_t
first_move(const struct state *now, const struct state *before, int64_t ms)
{
    for (const int64_t end = lab.now_ms + ms; lab.now_ms < end; lab_run(&lab, 1)) {
        if (now->handover != before->handover && now->handover != 0) {
            return COMMAND_HANDOVER;
        }
        if (now->reign != before->reign) {
            return COMMAND_APPOINT;
        }
    }
    return 0;
}

/* A wait is compared with what the governor says as soon as it knows of the request: it may be over
 * a moment later. */
static bool
is_as_planned(const struct plan *plan, unsigned at, unsigned to)
{
    const struct core *core = &lab.nodes[at].core;
    const struct state before = core->state;
    uint8_t moved;

    lab_request_declare(&lab, at, to);
    if (plan->kind == PLAN_WAITS && plan->waits.rule != 0) {
        for (unsigned i = 0; i < 30 && core->state.generation == before.generation; i++) {
            lab_run(&lab, 5);
        }
        if (core->governor_rule == plan->waits.rule &&
            strcmp(core->governor_why, plan->waits.text) == 0) {
            return true;
        }
        print_error("it waits for: %u %s\n", core->governor_rule, core->governor_why);
        return false;
    }
    moved = first_move(&core->state, &before, 1650);
    return plan->kind == PLAN_SWITCHOVER ? moved == COMMAND_HANDOVER
           : plan->kind == PLAN_FAILOVER ? moved == COMMAND_APPOINT
                                         : moved == 0;
}

/* The lab's twin is that of its process: it lives on with the request, and is not seen again. */
static bool
comes_true(const struct plan *plan, unsigned at, unsigned to)
{
    int status = -1;
    pid_t pid;

    (void)fflush(NULL);
    pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        const bool is_true = is_as_planned(plan, at, to);

        (void)fflush(NULL);
        _exit(is_true ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return status == 0;
}

static void
what_is_planned_is_what_becomes_of_it(void **state)
{
    unsigned n_kinds[PLAN_KIND_COUNT] = {0};

    (void)state;
    for (unsigned seed = 1; seed <= 12; seed++) {
        srand(seed);
        lab_init(
            &lab, 3 + seed % 2 * 2, seed % 2, seed % 3 == 0 ? FAILOVER_AUTO : FAILOVER_DECLARED);
        for (unsigned i = 0; i < lab.sim->n; i++) {
            lab.nodes[i].config.declaration.sync = seed % 4 < 2 ? SYNC_QUORUM : SYNC_OFF;
            lab_power_on(&lab, i);
        }
        assert_true(lab_run_until_healthy(&lab, 0, 20000));
        lab_run(&lab, 10000);
        for (unsigned step = 0; step < 8; step++) {
            const unsigned to = (unsigned)rand() % (lab.sim->n - seed % 2);
            const int leader = lab_leader(&lab);
            const unsigned at = leader < 0 ? 0 : (unsigned)leader;
            struct event e = request(REQUEST_DECLARE, lab_address(&lab, to));
            struct plan plan;

            e.request.is_anew = false; /* as lab_request_declare() says it */
            if (leader >= 0 && core_plan(&lab.nodes[at].core, &e, &plan) == HA_OK) {
                n_kinds[plan.kind]++;
                if (!comes_true(&plan, at, to)) {
                    show("a cluster", &plan);
                    print_error("seed %u, step %u, to %u\n", seed, step, to);
                    fail();
                }
            }
            disturb((unsigned)rand());
        }
    }
    for (unsigned i = 0; i < PLAN_KIND_COUNT; i++) {
        print_message("kind %u: %u times\n", i, n_kinds[i]);
        assert_true(n_kinds[i] > 0);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_scene_is_told_to_its_end),
        cmocka_unit_test(a_pause_and_its_end_are_told_too),
        cmocka_unit_test(a_switchover_that_fails_is_tried_ever_more_rarely),
        cmocka_unit_test(who_does_not_judge_plans_nothing),
        cmocka_unit_test(what_is_planned_is_what_becomes_of_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
