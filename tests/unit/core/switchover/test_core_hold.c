/*
 * Goal:   gateways are quiet whenever planned work leaves no primary, and go on as soon as there is
 *         one; none that is busy, silent or dead makes that work hang.
 * Method: real cores on virtual time (tests/lib/corelab.h), with the simulator's gateways.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "tests/lib/corelab.h"

#define PAUSE_MS 5000

static struct lab lab;
static bool is_notice_taken; /* by the gateways of the next lab */

/* Two gateways: the first is prompt, the second in that mood. */
static void
begin_with(const struct core_config *config, uint8_t failover, uint8_t mood)
{
    lab_init(&lab, 3, 0, failover);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].config.pause_ms = config->pause_ms;
        lab.nodes[i].config.on_busy = config->on_busy;
        lab.nodes[i].config.on_return = config->on_return;
        lab.nodes[i].config.on_stop = config->on_stop;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    poolers_start(lab.sim, 2);
    lab.sim->poolers[1].mood = mood;
    lab.sim->poolers[0].takes_notice = lab.sim->poolers[1].takes_notice = is_notice_taken;
    is_notice_taken = false;
    lab_run(&lab, 10000);
}

static void
begin(uint8_t on_busy, uint8_t mood)
{
    begin_with(
        &(struct core_config){.pause_ms = PAUSE_MS, .on_busy = on_busy}, FAILOVER_DECLARED, mood);
}

static void
end(void)
{
    lab_run(&lab, 300);
    assert_int_equal(lab.sim->poolers[0].n_exposed, 0);
    assert_int_equal(lab.sim->poolers[0].until, 0);
    assert_int_equal(lab.violations, 0);
}

static const struct hold *
hold(void)
{
    return &lab.nodes[0].core.hold;
}

static void
a_switchover_waits_as_long_as_it_is_of_use(void **state)
{
    static const struct {
        uint8_t on_busy;
        uint8_t mood;
        unsigned ms;
        unsigned n_forced;
    } CASES[] = {{ON_BUSY_GO, MOOD_PROMPT, 0, 0},
                 {ON_BUSY_CALL_OFF, MOOD_LATE, 1500, 0},
                 {ON_BUSY_GO, MOOD_BUSY, PAUSE_MS, 1},
                 {ON_BUSY_CALL_OFF, MOOD_SILENT, PAUSE_MS, 1},
                 {ON_BUSY_CALL_OFF, MOOD_DIES, 0, 0}};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        begin(CASES[i].on_busy, CASES[i].mood);
        lab_request_declare(&lab, 0, 1);
        assert_true(lab_run_until_healthy(&lab, 1, 20000));
        assert_in_range(hold()->last_ms, CASES[i].ms + 1, CASES[i].ms + 1000);
        assert_int_equal(hold()->n_forced, CASES[i].n_forced);
        end();
    }
}

static void
after_a_notice_no_gateway_holds_the_others_for_two_seconds(void **state)
{
    static const uint8_t MOODS[] = {MOOD_BUSY, MOOD_SILENT};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(MOODS); i++) {
        is_notice_taken = true;
        begin(ON_BUSY_GO, MOODS[i]);
        lab_request_declare(&lab, 0, 1);
        lab_run(&lab, PAUSE_MS - 500);
        assert_int_equal(lab.nodes[0].core.rule, RULE_AWAITS_CALM);
        assert_int_equal(lab.sim->poolers[0].until, 0);
        assert_true(lab_run_until_healthy(&lab, 1, 20000));
        assert_in_range(hold()->last_ms, 1, 2000);
        assert_int_equal(hold()->n_forced, 1);
        end();
    }
}

static void
work_that_is_called_off_after_a_notice_holds_nobody(void **state)
{
    (void)state;
    is_notice_taken = true;
    begin(ON_BUSY_CALL_OFF, MOOD_BUSY);
    lab_request(&lab, 0, REQUEST_RESTART);
    lab_run(&lab, PAUSE_MS + 1000);
    assert_int_equal(lab.nodes[0].last_reply_rc, HA_EREFUSED);
    assert_int_equal(hold()->n_begun, 0);
    assert_int_equal(hold()->id, 0);
    end();
}

static void
a_primary_that_stops_hands_over_to_an_updated_member(void **state)
{
    (void)state;
    for (unsigned updated = 1; updated < 3; updated++) {
        begin_with(&(struct core_config){.pause_ms = PAUSE_MS}, FAILOVER_AUTO, MOOD_PROMPT);
        lab_stop(&lab, updated);
        lab_run(&lab, 2000);
        lab_power_on(&lab, updated);
        assert_true(lab_run_until_healthy(&lab, 0, 20000));
        lab_run(&lab, 1000);
        lab_stop(&lab, 0);
        lab_run(&lab, 8000);
        assert_int_equal(lab_primary(&lab), updated);
        end();
    }
}

static void
a_call_off_releases_and_is_tried_again(void **state)
{
    (void)state;
    begin(ON_BUSY_CALL_OFF, MOOD_BUSY);
    lab_request_declare(&lab, 0, 1);
    lab_run(&lab, PAUSE_MS + 2000);
    assert_int_equal(lab.nodes[0].core.rule, RULE_SWITCHOVER_PUT_OFF);
    assert_int_equal(hold()->n_called_off, 1);
    end();
    lab.sim->poolers[1].mood = MOOD_PROMPT;
    assert_true(lab_run_until_healthy(&lab, 1, 20000));
    assert_int_equal(lab.sim->poolers[1].n_exposed, 0);
    end();
}

static void
a_switchover_that_is_withdrawn_releases_at_once(void **state)
{
    (void)state;
    begin(ON_BUSY_GO, MOOD_BUSY);
    lab_request_declare(&lab, 0, 1);
    lab_run(&lab, 2000);
    assert_int_equal(lab.nodes[0].core.rule, RULE_GATEWAYS_HOLD);
    lab_request_declare(&lab, 0, 0);
    end();
    assert_int_equal(lab.nodes[0].core.rule, RULE_PRIMARY);
}

static void
a_restart_follows_the_policy(void **state)
{
    (void)state;
    for (uint8_t on_busy = 0; on_busy < ON_BUSY_COUNT; on_busy++) {
        begin(on_busy, MOOD_BUSY);
        lab_request(&lab, 0, REQUEST_RESTART);
        lab_run(&lab, PAUSE_MS + 3000);
        assert_int_equal(lab.nodes[0].n_replies, 1);
        assert_int_equal(lab.nodes[0].last_reply_rc, on_busy == ON_BUSY_GO ? HA_OK : HA_EREFUSED);
        end();
    }
}

static void
a_standby_is_drained_before_its_restart_and_no_writer_waits(void **state)
{
    (void)state;
    begin(ON_BUSY_GO, MOOD_BUSY);
    lab_request(&lab, 1, REQUEST_RESTART);
    lab_run(&lab, PAUSE_MS - 1000);
    assert_int_equal(lab.nodes[1].core.rule, RULE_READERS_MOVE);
    assert_int_equal(lab.nodes[1].core.pg.run, PG_RUN_UP);
    assert_int_equal(lab.sim->poolers[0].until, 0);
    lab_run(&lab, 4000);
    assert_int_equal(lab.nodes[1].n_replies, 1);
    assert_int_equal(lab.nodes[1].last_reply_rc, HA_OK);
    assert_int_equal(lab.nodes[1].core.hold.id, 0);
    end();
}

static void
a_standby_that_becomes_the_primary_meanwhile_is_not_stopped(void **state)
{
    (void)state;
    begin_with(&(struct core_config){.pause_ms = PAUSE_MS_MAX}, FAILOVER_DECLARED, MOOD_BUSY);
    lab_request(&lab, 1, REQUEST_RESTART);
    lab_power_off(&lab, 0);
    lab_run(&lab, 4000);
    lab_request_declare(&lab, 2, 1);
    assert_true(lab_run_until_healthy(&lab, 1, 15000));
    assert_int_equal(lab.nodes[1].n_replies, 1);
    assert_int_equal(lab.nodes[1].last_reply_rc, HA_ECANCELED);
    assert_int_equal(lab.violations, 0);
}

static void
a_silent_gateway_costs_the_whole_wait_once(void **state)
{
    (void)state;
    begin(ON_BUSY_GO, MOOD_SILENT);
    for (unsigned i = 0; i < 2; i++) {
        lab_request(&lab, 0, REQUEST_RESTART);
        lab_run(&lab, PAUSE_MS + 3000);
        assert_int_equal(hold()->last_ms > PAUSE_MS, i == 0);
    }
    end();
}

static void
an_answer_to_another_hold_does_not_count(void **state)
{
    struct event e = {.type = EVENT_POOLER, .pooler = {.name = "gateway1", .says = POOLER_QUIET}};

    (void)state;
    begin(ON_BUSY_GO, MOOD_BUSY);
    lab_request(&lab, 0, REQUEST_RESTART);
    lab_run(&lab, 2000);
    e.pooler.hold_id = hold()->id - 1;
    agent_give(&lab.nodes[0], &e);
    assert_int_equal(lab.nodes[0].core.restart.machine.state, RESTART_QUIET);
}

/* With the longest wait that there is, which no deadline of the stop may cut short. */
static void
an_agent_that_must_end_calls_nothing_off(void **state)
{
    const struct core_config config = {.pause_ms = PAUSE_MS_MAX, .on_busy = ON_BUSY_CALL_OFF};

    (void)state;
    for (unsigned is_auto = 0; is_auto < 2; is_auto++) {
        begin_with(&config, is_auto ? FAILOVER_AUTO : FAILOVER_DECLARED, MOOD_BUSY);
        lab_stop(&lab, 0);
        lab_run(&lab, PAUSE_MS_MAX + 3000);
        assert_false(lab.nodes[0].is_on);
        assert_true(lab_primary(&lab) > 0);
        end();
    }
}

static void
a_stop_without_a_successor_is_quiet_and_the_hold_has_an_end(void **state)
{
    const struct core_config config = {.pause_ms = PAUSE_MS, .on_stop = ON_STOP_STOP};

    (void)state;
    begin_with(&config, FAILOVER_DECLARED, MOOD_LATE);
    lab_stop(&lab, 0);
    lab_run(&lab, PAUSE_MS);
    assert_false(lab.nodes[0].is_on);
    assert_int_equal(lab.sim->poolers[1].n_exposed, 0);
    lab_run(&lab, HOLD_WORK_MS + 100);
    assert_int_equal(lab.sim->poolers[1].until, 0);
}

static void
the_way_back_is_as_ha_return_says(void **state)
{
    (void)state;
    for (uint8_t way = 0; way < ON_RETURN_COUNT; way++) {
        begin_with(&(struct core_config){.pause_ms = PAUSE_MS, .on_return = way},
                   FAILOVER_DECLARED,
                   MOOD_BUSY);
        lab_stop(&lab, 0);
        lab_run(&lab, PAUSE_MS + 3000);
        lab_power_on(&lab, 0);
        assert_int_equal(lab_run_until_healthy(&lab, 0, 30000), way == ON_RETURN_NOW);
        lab.sim->poolers[1].mood = MOOD_PROMPT;
        assert_int_equal(lab_run_until_healthy(&lab, 0, 60000), way != ON_RETURN_NEVER);
        lab_request_declare(&lab, 0, 2);
        assert_true(lab_run_until_healthy(&lab, 2, 30000));
        end();
    }
}

static void
nobody_is_asked_with_no_time_to_answer(void **state)
{
    (void)state;
    begin_with(&(struct core_config){.pause_ms = 0}, FAILOVER_DECLARED, MOOD_BUSY);
    lab_request_declare(&lab, 0, 1);
    assert_true(lab_run_until_healthy(&lab, 1, PAUSE_MS));
    assert_int_equal(hold()->n_begun, 0);
    assert_int_not_equal(lab.sim->poolers[0].n_exposed, 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_switchover_waits_as_long_as_it_is_of_use),
        cmocka_unit_test(after_a_notice_no_gateway_holds_the_others_for_two_seconds),
        cmocka_unit_test(work_that_is_called_off_after_a_notice_holds_nobody),
        cmocka_unit_test(a_primary_that_stops_hands_over_to_an_updated_member),
        cmocka_unit_test(a_call_off_releases_and_is_tried_again),
        cmocka_unit_test(a_switchover_that_is_withdrawn_releases_at_once),
        cmocka_unit_test(a_restart_follows_the_policy),
        cmocka_unit_test(a_standby_is_drained_before_its_restart_and_no_writer_waits),
        cmocka_unit_test(a_standby_that_becomes_the_primary_meanwhile_is_not_stopped),
        cmocka_unit_test(a_silent_gateway_costs_the_whole_wait_once),
        cmocka_unit_test(an_answer_to_another_hold_does_not_count),
        cmocka_unit_test(an_agent_that_must_end_calls_nothing_off),
        cmocka_unit_test(a_stop_without_a_successor_is_quiet_and_the_hold_has_an_end),
        cmocka_unit_test(the_way_back_is_as_ha_return_says),
        cmocka_unit_test(nobody_is_asked_with_no_time_to_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
