/*
 * Goal:   S2: commits are given up only by a consent that was given after the loss, for that member
 *         and that loss, or by the policy under which they were made.
 * Method: real cores on virtual time (tests/lib/corelab.h). A standby is kept from streaming and
 *         the primary is lost; what is typed or deployed before and afterwards differs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/failover/loss.h"
#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

#define SMALL_LAG 4096
#define LONG_MS 40000

enum { N1, N2, N3 };

struct policy {
    uint8_t failover;
    uint8_t sync;
    uint64_t max_lag;
};

static const struct policy SHIPPED = {FAILOVER_DECLARED, SYNC_OFF, 16 << 20};
static struct lab lab;

static void
set(unsigned i, struct policy to)
{
    lab.nodes[i].config.declaration.failover = to.failover;
    lab.nodes[i].config.declaration.sync = to.sync;
    lab.nodes[i].config.declaration.max_lag = to.max_lag;
}

static void
begin(unsigned n, unsigned n_witnesses, struct policy settings)
{
    assert_int_equal(lab.violations, 0);
    lab_init(&lab, n, n_witnesses, settings.failover);
    for (unsigned i = 0; i < n; i++) {
        set(i, settings);
        lab.nodes[i].config.on_return = ON_RETURN_NEVER;
        lab_power_on(&lab, i);
    }
    lab_run(&lab, 20000);
    assert_int_equal(lab_primary(&lab), N1);
}

/* The last member restarts with another environment. */
static void
deploy(unsigned primary, struct policy settings)
{
    const unsigned i = lab.sim->n - 1;

    lab_power_off(&lab, i);
    set(i, settings);
    memcpy(lab.nodes[i].config.declaration.primary, lab_address(&lab, primary), HA_ADDRESS_MAX);
    lab_power_on(&lab, i);
    lab_run(&lab, 8000);
}

static void
ask_for(unsigned to, bool is_planned)
{
    struct event e = {.type = EVENT_REQUEST};

    e.request = (__typeof__(e.request)){
        .token = 1, .type = REQUEST_DECLARE, .is_anew = true, .who = "admin at 192.0.2.7"};
    e.request.is_planned = is_planned;
    memcpy(e.request.primary, lab_address(&lab, to), HA_ADDRESS_MAX);
    agent_give(&lab.nodes[to], &e);
}

static void
type_switchover(unsigned to)
{
    ask_for(to, false);
}

static void
type_accept(unsigned member, bool is_forced)
{
    struct event e = {.type = EVENT_REQUEST,
                      .request = {.token = 1, .type = REQUEST_ACCEPT, .is_forced = is_forced}};

    agent_give(&lab.nodes[member], &e);
}

static void
let_lag(unsigned standby)
{
    lab.nodes[standby].is_stream_cut = true;
    lab_run(&lab, 12000);
}

static void
assert_waits(uint16_t rule)
{
    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_primary(&lab), -1);
    assert_int_equal(lab.nodes[lab_leader(&lab)].core.governor_rule, rule);
}

static const struct reign_row *
assert_takes_over(unsigned i, uint8_t consent)
{
    const struct state *s = &lab.nodes[i].core.state;

    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_primary(&lab), i);
    assert_int_equal(s->history[s->n_history - 1].consent, consent);
    assert_int_equal(s->consent.given.source, CONSENT_NONE);
    return &s->history[s->n_history - 1];
}

static int
tear_down(void **unused)
{
    const bool is_clean = lab.violations == 0;

    (void)unused;
    lab.violations = 0;
    return is_clean ? 0 : -1;
}

static void
the_declared_primary_does_not_overtake_its_stand_in(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    lab_stop(&lab, N1);
    (void)assert_takes_over(N2, CONSENT_NONE);
    lab_power_on(&lab, N1);
    assert_true(lab_run_until_healthy(&lab, N2, LONG_MS));
    let_lag(N1);
    lab_power_off(&lab, N2);
    assert_waits(RULE_NEEDS_CONSENT);
    type_switchover(N1);
    assert_true(assert_takes_over(N1, CONSENT_COMMAND)->lost_bytes > 0);
    assert_string_equal(lab.nodes[N1].core.state.consent.used_by, "admin at 192.0.2.7");
}

static void
a_switchover_that_waits_does_not_become_a_failover(void **unused)
{
    (void)unused;
    for (unsigned is_deployed = 0; is_deployed < 2; is_deployed++) {
        const struct policy settings = {FAILOVER_DECLARED, SYNC_OFF, SMALL_LAG};

        begin(3, 1, settings);
        let_lag(N2);
        if (is_deployed) {
            deploy(N2, settings);
        } else {
            type_switchover(N2);
        }
        lab_run(&lab, 500);
        lab_power_off(&lab, N1);
        assert_waits(RULE_NEEDS_CONSENT);
    }
}

static void
an_environment_from_before_the_loss_is_no_consent(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    let_lag(N2);
    const struct state *s = &lab.nodes[N2].core.state;
    const uint64_t before = s->generation;

    lab_power_off(&lab, N3);
    memcpy(lab.nodes[N3].config.declaration.primary, lab_address(&lab, N2), HA_ADDRESS_MAX);
    lab_power_on(&lab, N3);
    for (unsigned ms = 0; ms < LONG_MS && s->generation == before; ms++) {
        lab_run(&lab, 1);
    }
    assert_int_equal(s->consent.given.source, CONSENT_NONE);
    lab_power_off(&lab, N1);
    assert_waits(RULE_NEEDS_CONSENT);
}

static void
a_person_need_not_wait_for_the_lease_but_a_schedule_is_no_person(void **unused)
{
    (void)unused;
    for (unsigned is_planned = 0; is_planned < 2; is_planned++) {
        begin(3, 1, SHIPPED);
        let_lag(N2);
        lab_power_off(&lab, N1);
        ask_for(N2, is_planned);
        if (is_planned) {
            assert_waits(RULE_NEEDS_CONSENT);
        } else {
            (void)assert_takes_over(N2, CONSENT_COMMAND);
        }
    }
}

static void
a_command_that_waited_for_a_majority_is_no_consent(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    lab_cut(&lab, N2, true);
    lab_run(&lab, 5000);
    type_switchover(N2);
    lab_run(&lab, 15000);
    lab_power_off(&lab, N1);
    lab_cut(&lab, N2, false);
    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_primary(&lab), -1);
}

static void
a_deployment_consents_by_its_job_and_never_by_a_boot(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    let_lag(N2);
    lab_power_off(&lab, N1);
    assert_waits(RULE_PRIMARY_LOST);
    deploy(N2, SHIPPED);
    assert_waits(RULE_NEEDS_CONSENT);
    lab_request_declare(&lab, N2, N2);
    (void)assert_takes_over(N2, CONSENT_DEPLOYMENT);

    for (unsigned is_by_job = 0; is_by_job < 2; is_by_job++) {
        begin(3, 1, SHIPPED);
        if (is_by_job) {
            lab_request_declare(&lab, N2, N2);
        } else {
            type_switchover(N2);
        }
        (void)assert_takes_over(N2, CONSENT_NONE);
        let_lag(N1);
        lab_power_off(&lab, N2);
        deploy(N1, (struct policy){FAILOVER_DECLARED, SYNC_OFF, SMALL_LAG});
        assert_waits(RULE_NEEDS_CONSENT);
    }
}

static void
stop_agent(unsigned i)
{
    lab.nodes[i].has_own_file = true;
    lab_stop(&lab, i);
    lab_run(&lab, 5000);
    assert_false(lab.nodes[i].is_on);
}

static void
only_a_restart_after_the_loss_consents(void **unused)
{
    enum { RESTARTS, STOPPED_BEFORE, REBOOTS, CRASHES, STARTS_LATE, WAYS };

    (void)unused;
    for (unsigned way = 0; way < WAYS; way++) {
        begin(3, 1, SHIPPED);
        let_lag(N2);
        if (way == STOPPED_BEFORE) {
            stop_agent(N3);
        }
        lab_power_off(&lab, N1);
        lab_run(&lab, 10000);
        if (way == CRASHES) {
            lab.nodes[N3].has_own_file = true;
            agent_die(&lab.nodes[N3], false);
        } else if (way != STOPPED_BEFORE) {
            stop_agent(N3);
        }
        if (way == REBOOTS) {
            lab_power_off(&lab, N3);
        }
        lab_run(&lab, way == STARTS_LATE ? 300000 : 1000);
        memcpy(lab.nodes[N3].config.declaration.primary, lab_address(&lab, N2), HA_ADDRESS_MAX);
        lab_power_on(&lab, N3);
        if (way == RESTARTS) {
            (void)assert_takes_over(N2, CONSENT_DEPLOYMENT);
        } else {
            assert_waits(RULE_NEEDS_CONSENT);
        }
    }
}

/* The file still names the primary from before a switchover. */
static void
a_restart_for_another_line_is_no_consent(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    type_switchover(N2);
    (void)assert_takes_over(N2, CONSENT_NONE);
    let_lag(N1);
    lab_power_off(&lab, N2);
    lab_run(&lab, 10000);
    stop_agent(N3);
    set(N3, (struct policy){FAILOVER_DECLARED, SYNC_OFF, SMALL_LAG});
    lab_power_on(&lab, N3);
    assert_waits(RULE_NEEDS_CONSENT);
}

/* Whether the setting changes before the primary is lost or afterwards. */
static void
commits_keep_the_limits_under_which_they_were_made(void **unused)
{
    static const struct {
        struct policy then;
        struct policy now;
        uint16_t rule;
    } ROWS[] = {
        {{FAILOVER_AUTO, SYNC_ON, 0}, {FAILOVER_AUTO, SYNC_STRICT, 0}, RULE_COMMITTED_ALONE},
        {{FAILOVER_AUTO, SYNC_ON, 0}, {FAILOVER_AUTO, SYNC_OFF, 0}, RULE_COMMITTED_ALONE},
        {{FAILOVER_AUTO, SYNC_OFF, SMALL_LAG}, {FAILOVER_AUTO, SYNC_OFF, 0}, RULE_LAGS_TOO_MUCH},
        {{FAILOVER_DECLARED, SYNC_OFF, 0}, {FAILOVER_AUTO, SYNC_OFF, 0}, RULE_NEEDS_CONSENT},
    };

    (void)unused;
    for (size_t i = 0; i < 2 * HA_COUNT_OF(ROWS); i++) {
        const bool is_before = i % 2 != 0;

        begin(5, 3, ROWS[i / 2].then);
        lab_power_off(&lab, N2);
        lab_run(&lab, 15000);
        if (is_before) {
            deploy(N1, ROWS[i / 2].now);
        }
        lab_power_off(&lab, N1);
        lab_power_on(&lab, N2);
        deploy(N1, ROWS[i / 2].now);
        assert_waits(ROWS[i / 2].rule);
    }
}

static void
a_looser_setting_counts_for_the_commits_after_it(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    deploy(N1, (struct policy){FAILOVER_AUTO, SYNC_OFF, 0});
    let_lag(N2);
    lab_power_off(&lab, N1);
    (void)assert_takes_over(N2, CONSENT_POLICY);
}

/* n2 was to get the WAL of n3, which vanishes. */
static void
a_consent_does_not_cover_a_loss_that_has_grown(void **unused)
{
    (void)unused;
    begin(5, 2, SHIPPED);
    let_lag(N2);
    lab_power_off(&lab, N1);
    assert_waits(RULE_PRIMARY_LOST);
    type_switchover(N2);
    lab_run(&lab, 2000);
    lab_power_off(&lab, N3);
    assert_waits(RULE_LOSS_HAS_GROWN);
    type_switchover(N2);
    (void)assert_takes_over(N2, CONSENT_COMMAND);
}

static void
force_is_refused_once_when_the_loss_has_grown_since_it_was_shown(void **unused)
{
    (void)unused;
    begin(3, 1, SHIPPED);
    let_lag(N2);
    lab_power_off(&lab, N1);
    assert_waits(RULE_PRIMARY_LOST);
    type_accept(N2, false);
    lab_power_on(&lab, N1);
    lab_run(&lab, 20000);
    lab_power_off(&lab, N1);
    assert_waits(RULE_PRIMARY_LOST);
    type_accept(N2, true);
    assert_waits(RULE_PRIMARY_LOST);
    type_accept(N2, true);
    assert_true(assert_takes_over(N2, CONSENT_FORCE)->lost_bytes > 0);
}

static void
an_accept_does_not_pass_to_a_member_with_less(void **unused)
{
    (void)unused;
    begin(5, 2, (struct policy){FAILOVER_AUTO, SYNC_OFF, SMALL_LAG});
    let_lag(N2);
    let_lag(N3);
    lab_power_off(&lab, N1);
    assert_waits(RULE_LAGS_TOO_MUCH);
    type_accept(N3, true);
    for (unsigned ms = 0; lab.nodes[lab_leader(&lab)].core.state.holder != 0; ms++) {
        assert_in_range(ms, 0, LONG_MS);
        lab_run(&lab, 1);
    }
    lab_power_off(&lab, N3);
    lab_run(&lab, LONG_MS);
    assert_int_equal(lab_primary(&lab), -1);
}

/* n2 takes writes after a handover, and is lost before the log has its timeline. */
static void
the_loss_names_a_primary_whose_timeline_is_not_on_record(void **unused)
{
    struct loss loss;

    (void)unused;
    begin(3, 1, SHIPPED);
    ask_for(N2, true);
    for (unsigned ms = 0; lab_primary(&lab) != N2; ms++) {
        assert_in_range(ms, 0, LONG_MS);
        lab_run(&lab, 1);
        lab_cut(&lab, N2, lab.nodes[N2].core.server.op == PG_OP_PROMOTE || lab_primary(&lab) == N2);
    }
    lab_power_off(&lab, N2);
    assert_waits(RULE_PRIMARY_LOST);
    assert_false(lab.nodes[N1].core.state.is_opened);
    loss_now(&lab.nodes[N1].core, false, &loss);
    assert_string_equal(loss.text, "commits on 10.0.0.2 that no standby has received");
    loss_judge(&lab.nodes[N1].core, NULL, false, &loss);
    assert_string_equal(loss.text, "commits on 10.0.0.1 or 10.0.0.2 that no standby has received");
    type_accept(N1, false);
    assert_non_null(strstr(lab.nodes[N1].answer, ", and anything that 10.0.0.2 wrote: "));

    /* Two long addresses do not push the amount out of the answer. */
    const char longest[] = "2001:db8a:1234:5678:9abc:def0:1234:5678";
    struct state *s = &lab.nodes[N1].core.state;

    for (uint32_t i = 0; i < s->n_history; i++) {
        memcpy(s->history[i].holder_address, longest, sizeof longest);
    }
    type_accept(N1, false);
    assert_non_null(strstr(lab.nodes[N1].answer, " of WAL"));
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

/* hactl takes a repetition for a consent only while the declaration is pending. */
static void
a_declaration_is_pending_until_its_member_has_served(void **state)
{
    struct event e = {.type = EVENT_REQUEST, .request = {.token = 1, .type = REQUEST_DECLARE}};

    (void)state;
    begin(3, 0, SHIPPED);
    const struct consent_record *record = &lab.nodes[N3].core.state.consent;

    memcpy(e.request.primary, lab_address(&lab, N2), HA_ADDRESS_MAX);
    lab_power_off(&lab, N2);
    lab_run(&lab, 8000);
    agent_give(&lab.nodes[N3], &e);
    lab_run(&lab, 3000);
    assert_true(record->is_pending);
    lab_power_on(&lab, N2);
    assert_true(lab_run_until_healthy(&lab, N2, LONG_MS));
    ask_for(N1, true);
    assert_true(lab_run_until_healthy(&lab, N1, LONG_MS));
    agent_give(&lab.nodes[N3], &e);
    lab_run(&lab, 3000);
    assert_false(record->is_pending);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_declaration_is_pending_until_its_member_has_served),
        TEST(the_loss_names_a_primary_whose_timeline_is_not_on_record),
        TEST(the_declared_primary_does_not_overtake_its_stand_in),
        TEST(a_switchover_that_waits_does_not_become_a_failover),
        TEST(an_environment_from_before_the_loss_is_no_consent),
        TEST(a_person_need_not_wait_for_the_lease_but_a_schedule_is_no_person),
        TEST(a_command_that_waited_for_a_majority_is_no_consent),
        TEST(a_deployment_consents_by_its_job_and_never_by_a_boot),
        TEST(only_a_restart_after_the_loss_consents),
        TEST(a_restart_for_another_line_is_no_consent),
        TEST(commits_keep_the_limits_under_which_they_were_made),
        TEST(a_looser_setting_counts_for_the_commits_after_it),
        TEST(a_consent_does_not_cover_a_loss_that_has_grown),
        TEST(force_is_refused_once_when_the_loss_has_grown_since_it_was_shown),
        TEST(an_accept_does_not_pass_to_a_member_with_less),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
