/*
 * Goal:   a member with damaged data gives way to a sound one, as the primary and as a source.
 *         Where no member is sound, the cluster goes on as it is.
 * Method: real cores on virtual time (tests/lib/corelab.h); the damage is a fact of their servers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/bootstrap/rules_rebuild.h"
#include "agent/core/failover/plan.h"
#include "agent/core/failover/readiness.h"
#include "tests/lib/corelab.h"

static struct lab lab;

/* `damaged` has a bit for each member. No scrub ends here, so no standby is healed. */
static void
begin(uint8_t failover, unsigned damaged)
{
    lab_init(&lab, 3, 0, failover);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].pg.scrub.hangs = true;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab_run(&lab, 20000);
    for (unsigned i = 3; i > 0; i--) {
        lab.nodes[i - 1].pg.has_bad_page = (damaged >> (i - 1) & 1) != 0;
        lab_run(&lab, 2000);
    }
}

static void
assert_settled(int primary, uint64_t reign)
{
    lab_run(&lab, 60000);
    assert_int_equal(lab_primary(&lab), primary);
    assert_int_equal(lab.nodes[primary].core.state.reign, reign);
    assert_int_equal(lab.violations, 0);
}

static void
assert_either_takes_over(void)
{
    lab_power_off(&lab, 0);
    lab_run(&lab, 20000);
    assert_true(lab_primary(&lab) > 0);
    assert_settled(lab_primary(&lab), 2);
}

/* The source of the copy that member 2 begins within 10 s, or "". */
static const char *
await_copy(void)
{
    for (unsigned ms = 0; ms < 10000 && lab.nodes[2].pg.op != PG_OP_CLONE; ms += 10) {
        lab_run(&lab, 10);
    }
    return lab.nodes[2].pg.op == PG_OP_CLONE ? lab.nodes[2].pg.op_from : "";
}

static void
a_damaged_primary_hands_over_once_and_to_the_sound_standby(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, 1 | 2);
    assert_settled(2, 2);
}

static void
it_stays_where_the_settings_allow_no_failover(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, 1);
    assert_settled(0, 1);

    begin(FAILOVER_AUTO, 0);
    lab.nodes[0].core.config.on_crash = ON_CRASH_RESTART;
    lab.nodes[0].pg.has_bad_page = true;
    assert_settled(0, 1);
}

static void
where_all_are_damaged_all_serve_and_none_is_replaced(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, 1 | 2 | 4);
    lab_request(&lab, 2, REQUEST_REINIT);
    assert_string_equal(await_copy(), "");
    assert_settled(0, 1);
    assert_false(lab.nodes[2].core.status.is_noloadbalance);
    assert_either_takes_over();
}

static void
a_damaged_standby_takes_over_only_as_the_last_one(void **state)
{
    struct readiness readiness;

    (void)state;
    begin(FAILOVER_AUTO, 2);
    assert_true(lab.nodes[1].core.status.is_noloadbalance);
    lab_power_off(&lab, 0);
    assert_settled(2, 2);

    begin(FAILOVER_AUTO, 2 | 4);
    core_readiness(&lab.nodes[0].core, &readiness);
    assert_false(readiness.is_ready);
    assert_either_takes_over();
}

static void
the_declared_primary_gets_its_role_only_when_it_is_sound(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, 2);
    lab_request_declare(&lab, 0, 1);
    assert_settled(0, 1);
    lab.nodes[1].pg.has_bad_page = false;
    assert_settled(1, 2);
}

static void
an_operator_can_insist_on_a_damaged_primary(void **state)
{
    struct event request = {.type = EVENT_REQUEST, .request.type = REQUEST_DECLARE};
    static struct plan plan;

    (void)state;
    begin(FAILOVER_AUTO, 2);
    memcpy(request.request.primary, lab_address(&lab, 1), HA_ADDRESS_MAX);
    assert_int_equal(core_plan(&lab.nodes[lab_leader(&lab)].core, &request, &plan), HA_OK);
    assert_int_equal(plan.kind, PLAN_WAITS);
    assert_non_null(strstr(plan.risk, "damaged data"));

    lab_request(&lab, 1, REQUEST_ACCEPT_DAMAGE);
    lab_request_declare(&lab, 0, 1);
    assert_settled(1, 2);
    assert_settled(1, 2);
}

static void
a_copy_comes_from_a_sound_member(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, 2);
    lab.nodes[1].config.is_clonefrom = lab.nodes[1].core.config.is_clonefrom = true;
    lab_run(&lab, 2000);
    lab_request(&lab, 2, REQUEST_REINIT);
    assert_string_equal(await_copy(), lab_address(&lab, 0));

    begin(FAILOVER_DECLARED, 1);
    lab_request(&lab, 2, REQUEST_REINIT);
    assert_string_equal(await_copy(), lab_address(&lab, 1));
    assert_settled(0, 1);
}

/* An empty member has nothing to lose. */
static void
a_damaged_primary_is_copied_only_by_an_empty_member(void **state)
{
    (void)state;
    begin(FAILOVER_DECLARED, 1 | 2);
    lab_request(&lab, 2, REQUEST_REINIT);
    assert_string_equal(await_copy(), "");
    lab_power_off(&lab, 2);
    lab_lose_disk(&lab, 2, false, true);
    lab_power_on(&lab, 2);
    assert_string_equal(await_copy(), lab_address(&lab, 0));
}

static void
a_standby_whose_copy_is_due_serves_on_until_its_source_is_sound(void **state)
{
    static struct effect_list fx;

    (void)state;
    begin(FAILOVER_DECLARED, 1 | 2);
    rebuild_make_due(&lab.nodes[2].core, &fx, "an operator asked for it");
    lab.nodes[2].core.rebuild.is_wished = true;
    for (unsigned ms = 0; ms < 10000; ms += 10) {
        lab_run(&lab, 10);
        assert_int_equal(lab.nodes[2].pg.run, PG_RUN_UP);
    }
}

static void
a_rewind_waits_while_a_sound_standby_can_take_over(void **state)
{
    (void)state;
    begin(FAILOVER_AUTO, 0);
    lab_cut(&lab, 0, true);
    lab_run(&lab, 20000);
    assert_true(lab_primary(&lab) > 0);
    struct sim_node *primary = &lab.nodes[lab_primary(&lab)];

    primary->core.config.on_crash = ON_CRASH_RESTART;
    primary->pg.has_bad_page = true;
    lab_run(&lab, 2000);
    lab_cut(&lab, 0, false);
    lab_run(&lab, 20000);
    assert_int_equal(lab.nodes[0].core.rule, RULE_NO_SOURCE);
    primary->core.config.on_crash = ON_CRASH_DEFAULT;
    assert_true(lab_run_until_healthy(&lab, 3 - lab_primary(&lab), 60000));
    assert_int_equal(lab.violations, 0);
}

/* A copy of the damaged primary must not replace its data, so a rewind is its only way back. */
static void
a_sound_member_tries_its_rewind_again(void **state)
{
    (void)state;
    lab_init(&lab, 3, 1, FAILOVER_AUTO);
    for (unsigned i = 0; i < 3; i++) {
        lab.nodes[i].pg.scrub.hangs = true;
        lab_power_on(&lab, i);
    }
    assert_true(lab_run_until_healthy(&lab, 0, 20000));
    lab.nodes[1].pg.has_bad_page = true;
    lab_run(&lab, 5000);
    lab_power_off(&lab, 0);
    assert_settled(1, 2);

    lab.nodes[0].pg.lsn += 0x1000;
    lab.nodes[0].ails[AIL_COPIES_FAIL] = true;
    lab_power_on(&lab, 0);
    for (unsigned ms = 0; ms < 20000 && lab.nodes[0].pg.op != PG_OP_REWIND; ms += 10) {
        lab_run(&lab, 10);
    }
    assert_int_equal(lab.nodes[0].pg.op, PG_OP_REWIND);
    for (unsigned ms = 0; ms < 20000 && lab.nodes[0].pg.op == PG_OP_REWIND; ms += 10) {
        lab_run(&lab, 10);
    }
    assert_int_equal(lab.nodes[0].pg.data, PG_DATA_PRIMARY);
    lab.nodes[0].ails[AIL_COPIES_FAIL] = false;
    assert_settled(0, 3);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_primary_hands_over_once_and_to_the_sound_standby),
        cmocka_unit_test(it_stays_where_the_settings_allow_no_failover),
        cmocka_unit_test(where_all_are_damaged_all_serve_and_none_is_replaced),
        cmocka_unit_test(a_damaged_standby_takes_over_only_as_the_last_one),
        cmocka_unit_test(the_declared_primary_gets_its_role_only_when_it_is_sound),
        cmocka_unit_test(an_operator_can_insist_on_a_damaged_primary),
        cmocka_unit_test(a_copy_comes_from_a_sound_member),
        cmocka_unit_test(a_sound_member_tries_its_rewind_again),
        cmocka_unit_test(a_damaged_primary_is_copied_only_by_an_empty_member),
        cmocka_unit_test(a_standby_whose_copy_is_due_serves_on_until_its_source_is_sound),
        cmocka_unit_test(a_rewind_waits_while_a_sound_standby_can_take_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
