/*
 * Goal:   all founders of a cluster write the same first configuration of Raft, whatever becomes of
 *         the list of members while they look for each other. Nobody founds unforced while an
 *         earlier cluster may exist.
 * Method: n3 with an empty directory hears n1, who founded and counted it, and n2, who is empty.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/bootstrap/earlier.h"
#include "agent/core/bootstrap/rules_found.h"
#include "base/err.h"
#include "base/reason.h"
#include "tests/unit/core/governor_scenes.h"

static struct core core;
static struct effect_list fx;

static struct probe_answer *
answer_of(unsigned i)
{
    struct peer_view *p = scene_peer(&core, i);

    p->has_answered = true;
    p->answered_at = core.now;
    return &p->answer;
}

static void
begin(void)
{
    scene_healthy(&core, N3);
    memset(&core.durable, 0, sizeof core.durable);
    core.durable.nonce = 102;
    core.durable_saved = core.durable;
    *answer_of(N1) = (struct probe_answer){.nonce = 100,
                                           .digest = declaration_digest(&core.config.declaration),
                                           .is_bootstrapped = true,
                                           .founded = members_digest(&core.config.declaration),
                                           .your_nonce = 102};
    *answer_of(N2) = (struct probe_answer){
        .nonce = 101, .digest = declaration_digest(&core.config.declaration), .is_empty = true};
    fx.n = 0;
}

static bool
founds(void)
{
    rules_found(&core, &fx);
    return core.durable.is_bootstrapped;
}

static void
who_was_counted_founds_as_well(void **state)
{
    (void)state;
    begin();
    assert_true(founds());
    assert_int_equal(core.durable.founded, members_digest(&core.config.declaration));
    begin(); /* another primary is no other list */
    SCENE_TEXT(core.config.declaration.primary, SCENE_IPS[N2]);
    answer_of(N1)->digest = answer_of(N2)->digest = declaration_digest(&core.config.declaration);
    assert_true(founds());
}

/* n1 was started again with the new environment, as this one was: they declare the same. */
static void
who_was_counted_under_another_list_waits_and_says_so(void **state)
{
    (void)state;
    begin();
    answer_of(N1)->founded++;
    assert_false(founds());
    assert_int_equal(core.durable.id, 0);
    assert_int_equal(core.rule, 114);
}

/* It is a fellow when another of them counted this one; not if that one's list differs. */
static void
a_founder_with_another_list_is_no_fellow(void **state)
{
    (void)state;
    begin();
    answer_of(N1)->your_nonce = 0;
    *answer_of(N2) = *answer_of(N1);
    answer_of(N2)->your_nonce = 102;
    assert_true(founds());
    begin();
    answer_of(N1)->your_nonce = 0;
    answer_of(N1)->founded++;
    answer_of(N2)->is_empty = false;
    answer_of(N2)->is_bootstrapped = true;
    answer_of(N2)->founded = members_digest(&core.config.declaration);
    answer_of(N2)->your_nonce = 102;
    assert_false(founds());
}

/* The first configuration may not have reached the disk when the list changed. */
static void
after_a_restart_with_another_list_it_writes_no_first_configuration(void **state)
{
    (void)state;
    begin();
    assert_true(founds());
    core.durable_saved = core.durable;
    core.is_raft_started = false;
    fx.n = 0;
    found_start_raft(&core, &fx);
    assert_true(fx.at[0].raft_start.is_bootstrap);
    core.config.declaration.n_members--;
    fx.n = 0;
    found_start_raft(&core, &fx);
    assert_false(fx.at[0].raft_start.is_bootstrap);
}

static void
a_node_that_remembers_a_cluster_founds_none_and_joins_no_other(void **state)
{
    (void)state;
    begin();
    core.config.cluster_id = 77;
    assert_false(founds());
    assert_int_equal(core.rule, RULE_AWAITS_OWN_CLUSTER);
    fx.n = 0;
    found_on_probe(&core, &fx, SCENE_IPS[N2], &(struct probe){.nonce = 101});
    assert_false(fx.at[0].send.message.probe_answer.is_empty); /* nobody counts it as a founder */
    *answer_of(N1) = (struct probe_answer){.cluster_id = 78, .your_id = 5, .your_nonce = 102};
    assert_false(founds());
    assert_int_equal(core.durable.id, 0);
    answer_of(N1)->cluster_id = 77;
    assert_false(founds());
    assert_int_equal(core.durable.id, 5);
}

/* All members are empty, and nobody has founded yet. */
static void
begin_empty(void)
{
    begin();
    state_init(&core.state);
    core.pg.data = PG_DATA_EMPTY;
    for (unsigned i = 0; i < 4; i++) {
        if (i != N3) {
            *answer_of(i) = *answer_of(N2);
            scene_peer(&core, i)->status = (struct status){.pg.data = PG_DATA_EMPTY};
        }
    }
}

static void
assert_waits(uint16_t rule)
{
    fx.n = 0;
    assert_false(founds());
    assert_int_equal(core.rule, rule);
}

static bool
reports_empty(void)
{
    fx.n = 0;
    found_on_probe(&core, &fx, SCENE_IPS[N2], &(struct probe){.nonce = 101});
    return fx.at[0].send.message.probe_answer.is_empty;
}

/* Returns the reason of the refusal, or -1. */
static int
request(bool is_forced)
{
    fx.n = 0;
    found_on_request(&core, &fx, &(struct event){.request.is_forced = is_forced});
    return fx.at[fx.n - 1].reply.rc == HA_OK ? -1 : fx.at[fx.n - 1].reply.reason;
}

static void
a_silent_member_is_left_out_only_by_force(void **state)
{
    (void)state;
    begin_empty();
    assert_true(founds());
    begin_empty();
    scene_peer(&core, N1)->has_answered = false;
    assert_int_equal(request(false), REASON_NEEDS_FORCE);
    assert_waits(RULE_FOUNDERS_MISSING);
    assert_int_equal(request(true), -1);
    assert_true(founds());
}

static void
the_force_needs_a_majority_and_expires(void **state)
{
    (void)state;
    begin_empty();
    scene_peer(&core, N1)->has_answered = false;
    assert_int_equal(request(true), -1);
    scene_peer(&core, N2)->has_answered = false;
    assert_waits(RULE_FOUNDERS_MISSING);
    core.now = mono_add(core.now, 61000);
    (void)answer_of(3);
    assert_int_equal(request(true), REASON_NO_MAJORITY);
    (void)answer_of(N2);
    assert_waits(RULE_FOUNDERS_MISSING);
}

static void
the_force_is_refused_beside_a_cluster_and_against_a_variable(void **state)
{
    (void)state;
    begin_empty();
    *answer_of(N1) = (struct probe_answer){.cluster_id = 78};
    assert_int_equal(request(true), REASON_REFUSED);
    begin_empty();
    core.config.cluster_id = 77;
    assert_int_equal(request(true), REASON_REFUSED);
    assert_waits(RULE_AWAITS_OWN_CLUSTER);
    begin_empty();
    core.config.is_joining = true;
    assert_int_equal(request(true), REASON_REFUSED);
}

static void
an_empty_member_with_another_list_is_waited_for(void **state)
{
    (void)state;
    begin_empty();
    answer_of(N1)->digest++;
    assert_waits(RULE_FOUNDERS_DISAGREE);
    answer_of(N1)->founded = members_digest(&core.config.declaration); /* only a setting differs */
    assert_true(founds());
}

static void
a_remembered_cluster_is_replaced_only_by_force(void **state)
{
    (void)state;
    begin_empty();
    core.config.cluster_id = 77;
    core.config.may_start_over = true;
    assert_waits(RULE_AWAITS_OWN_CLUSTER);
    assert_false(reports_empty());
    assert_int_equal(request(true), -1);
    assert_true(reports_empty());
    answer_of(N1)->is_empty = false; /* it remembers too, and was not forced */
    assert_waits(RULE_FOUNDER_OBJECTS);
    answer_of(N1)->is_empty = true;
    assert_true(founds());
}

static void
only_a_repository_that_was_read_rules_out_an_earlier_cluster(void **state)
{
    static const uint16_t RULES[] = {[REPOSITORY_UNKNOWN] = RULE_CHECKS_REPOSITORY,
                                     [REPOSITORY_HAS_EARLIER] = RULE_BACKUPS_OF_EARLIER,
                                     [REPOSITORY_UNREADABLE] = RULE_REPOSITORY_UNREAD};

    (void)state;
    for (size_t verdict = 0; verdict < HA_COUNT_OF(RULES); verdict++) {
        begin_empty();
        core.config.checks_repository = true;
        earlier_on_repository(&core, &(struct repository_facts){.verdict = (uint8_t)verdict});
        assert_int_equal(reports_empty(), verdict == REPOSITORY_HAS_NONE);
        if (verdict != REPOSITORY_HAS_NONE) {
            assert_waits(RULES[verdict]);
            assert_int_equal(request(true), -1);
        }
        assert_true(founds());
    }
}

static void
the_repository_does_not_stop_the_adoption_of_the_primarys_data(void **state)
{
    (void)state;
    begin_empty();
    core.config.checks_repository = true;
    earlier_on_repository(&core, &(struct repository_facts){.verdict = REPOSITORY_HAS_EARLIER});
    scene_peer(&core, N2)->status.pg.data = PG_DATA_STANDBY;
    assert_waits(RULE_BACKUPS_OF_EARLIER);
    scene_peer(&core, N1)->status.pg.data = PG_DATA_PRIMARY;
    assert_true(founds());
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_was_counted_founds_as_well),
        cmocka_unit_test(who_was_counted_under_another_list_waits_and_says_so),
        cmocka_unit_test(a_node_that_remembers_a_cluster_founds_none_and_joins_no_other),
        cmocka_unit_test(a_silent_member_is_left_out_only_by_force),
        cmocka_unit_test(the_force_needs_a_majority_and_expires),
        cmocka_unit_test(the_force_is_refused_beside_a_cluster_and_against_a_variable),
        cmocka_unit_test(an_empty_member_with_another_list_is_waited_for),
        cmocka_unit_test(a_remembered_cluster_is_replaced_only_by_force),
        cmocka_unit_test(only_a_repository_that_was_read_rules_out_an_earlier_cluster),
        cmocka_unit_test(the_repository_does_not_stop_the_adoption_of_the_primarys_data),
        cmocka_unit_test(a_founder_with_another_list_is_no_fellow),
        cmocka_unit_test(after_a_restart_with_another_list_it_writes_no_first_configuration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
