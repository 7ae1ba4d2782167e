/*
 * Goal:   a change of members never costs a copy, a commit or the failover, and founds no second
 *         cluster; an agent takes only a later member of its own cluster for a guide.
 * Method: real cores on virtual time (corelab.h). A list has a letter for each node: d for a
 *         database, w for a witness, r for a reader, and - for none.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "agent/core/membership/guides.h"
#include "store/state/sync.h"
#include "store/state/voters.h"
#include "tests/lib/corelab.h"

#define LONG_COPY_MS 25000

static struct lab lab;

static struct declaration
list_of(const char *letters)
{
    struct declaration d = lab.nodes[0].config.declaration;

    d.n_members = 0;
    memset(d.members, 0, sizeof d.members);
    for (unsigned i = 0; letters[i] != 0; i++) {
        if (letters[i] != '-') {
            memcpy(d.members[d.n_members].address, lab_address(&lab, i), HA_ADDRESS_MAX);
            d.members[d.n_members++].kind = letters[i] == 'd'   ? MEMBER_DATABASE
                                            : letters[i] == 'w' ? MEMBER_WITNESS
                                                                : MEMBER_READER;
        }
    }
    declaration_sort(&d);
    return d;
}

static void
start(unsigned i, const char *letters)
{
    lab.nodes[i].config.declaration = list_of(letters);
    lab.nodes[i].config.kind = letters[i] == 'w' ? MEMBER_WITNESS : MEMBER_DATABASE;
    lab.nodes[i].config.boot_grace_ms = 0;
    lab_power_on(&lab, i);
}

static void
begin(const char *letters, uint8_t sync)
{
    lab_init(&lab, (unsigned)strlen(letters), 0, FAILOVER_AUTO);
    lab.nodes[0].config.declaration.sync = sync;
    for (unsigned i = 0; letters[i] != 0; i++) {
        if (letters[i] != '-') {
            start(i, letters);
        }
    }
    assert_true(lab_run_until_healthy(&lab, 0, 30000));
    lab_run(&lab, 5000);
}

static void
change_to(const char *letters)
{
    struct event e = {.type = EVENT_REQUEST, .request = {.token = 1, .type = REQUEST_LIST}};

    e.request.list = list_of(letters);
    e.request.number = lab.nodes[0].core.state.generation;
    agent_give(&lab.nodes[0], &e);
    lab_run(&lab, 10000);
}

static void
assert_members(const char *letters)
{
    char found[SIM_NODES_MAX + 1] = "";

    for (unsigned i = 0; letters[i] != 0; i++) {
        const struct member *m = state_member_at(&lab.nodes[0].core.state, lab_address(&lab, i));

        found[i] = "dwr-"[m == NULL ? MEMBER_KIND_COUNT : m->kind];
    }
    assert_string_equal(found, letters);
    assert_int_equal(lab.violations, 0);
}

static void
start_long_copy(unsigned i, const char *letters)
{
    start(i, letters);
    for (unsigned n = 0; lab.nodes[i].core.server.op != PG_OP_CLONE; n++) {
        assert_true(n < 3000);
        lab_run(&lab, 10);
    }
    lab_delay_op(&lab, i, LONG_COPY_MS);
    lab_run(&lab, 8000);
    assert_int_equal(lab.nodes[i].core.server.op, PG_OP_CLONE);
}

static void
assert_fails_over(void)
{
    lab_power_off(&lab, 0);
    lab_run(&lab, 8000);
    assert_true(lab_primary(&lab) > 0);
    assert_int_equal(lab.violations, 0);
}

static void
a_successor_that_never_comes_costs_no_failover(void **unused)
{
    static const char *const CHANGES[][2] = {{"ddd-", "dd-d"},
                                             {"ddw-", "dd-w"},
                                             {"ddw-", "d-wd"},
                                             {"ddd-", "dd-w"},
                                             {"ddd-", "ddrd"},
                                             {"dddr-", "ddd-r"}};

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(CHANGES); i++) {
        begin(CHANGES[i][0], SYNC_QUORUM);
        change_to(CHANGES[i][1]);
        assert_members(CHANGES[i][0]);
        assert_fails_over();
    }
}

static void
commits_go_on_while_the_only_standby_is_replaced(void **unused)
{
    (void)unused;
    for (unsigned sync = SYNC_ON; sync < SYNC_MODE_COUNT; sync++) {
        begin("ddw-", (uint8_t)sync);
        change_to("d-wd");
        start_long_copy(3, "d-wd");
        assert_members("ddwr");
        for (unsigned ms = 0; ms < LONG_COPY_MS + 5000; ms += 10) {
            const struct core *core = &lab.nodes[0].core;

            assert_true(core->sync.n_streaming >= 1 && core->state.sync_count == 1);
            assert_true(state_count_voters(&core->state) >= 3);
            lab_run(&lab, 10);
        }
        assert_members("d-wd");
    }
}

static void
an_election_waits_for_no_member_that_copies(void **unused)
{
    (void)unused;
    begin("ddd-", SYNC_QUORUM);
    change_to("dddd");
    start_long_copy(3, "dddd");
    assert_fails_over();

    begin("ddd", SYNC_QUORUM);
    lab_power_off(&lab, 2);
    lab_lose_disk(&lab, 2, true, true);
    start_long_copy(2, "ddd");
    assert_fails_over();
}

static void
the_former_list_calls_a_change_off(void **unused)
{
    (void)unused;
    begin("ddd-", SYNC_STRICT);
    change_to("dd-d");
    start_long_copy(3, "dd-d");
    change_to("ddd-");
    assert_members("ddd-");
}

static void
one_of_nine_voters_goes_when_its_successor_has_caught_up(void **unused)
{
    (void)unused;
    begin("ddddddddd-", SYNC_QUORUM);
    change_to("dddddddd-d");
    start_long_copy(9, "dddddddd-d");
    assert_members("dddddddddr");
    lab_run(&lab, LONG_COPY_MS + 5000);
    assert_members("dddddddd-d");
}

static void
grow_from_one_to_three(void)
{
    begin("d--", SYNC_ON);
    change_to("ddd");
    start(1, "ddd");
    start(2, "ddd");
    lab_run(&lab, 20000);
    assert_members("ddd");
}

static void
one_becomes_three_and_two_and_one(void **unused)
{
    (void)unused;
    grow_from_one_to_three();
    change_to("dd-");
    lab_power_off(&lab, 2);
    change_to("d--");
    lab_power_off(&lab, 1);
    lab_run(&lab, 5000);
    assert_members("d--");
    assert_int_equal(lab_leader(&lab), 0);
    assert_int_equal(lab_primary(&lab), 0);
}

static void
a_lost_disk_and_an_old_list_found_no_second_cluster(void **unused)
{
    (void)unused;
    grow_from_one_to_three();
    lab_power_off(&lab, 0);
    lab_lose_disk(&lab, 0, true, true);
    start(0, "d--");
    lab_run(&lab, 30000);
    assert_int_equal(lab.nodes[0].core.state.cluster_id, lab.nodes[1].core.state.cluster_id);
    assert_members("ddd");
}

static void
a_majority_without_its_primary_founds_only_by_force(void **unused)
{
    (void)unused;
    lab_init(&lab, 3, 0, FAILOVER_AUTO);
    start(1, "ddd");
    start(2, "ddd");
    lab_run(&lab, 20000);
    assert_int_equal(lab.nodes[1].core.durable.id | lab.nodes[2].core.durable.id, 0);
    assert_int_equal(lab.nodes[1].core.rule, RULE_FOUNDERS_MISSING);
    agent_give(&lab.nodes[1],
               &(struct event){.type = EVENT_REQUEST,
                               .request = {.token = 1, .type = REQUEST_CREATE, .is_forced = true}});
    lab_run(&lab, 10000);
    lab_request_declare(&lab, 1, 1);
    assert_true(lab_run_until_healthy(&lab, 1, 30000));
}

static void
only_a_lost_agent_takes_a_guide_and_only_one_of_its_cluster(void **unused)
{
    struct guides guides = {0};

    (void)unused;
    begin("ddd-", SYNC_OFF);
    const struct core *core = &lab.nodes[2].core;
    const char *caller = lab_address(&lab, 3);
    struct status later = lab.nodes[0].core.status;

    later.members_generation++;
    assert_false(guides_note(&guides, core, caller, &later));
    lab_cut(&lab, 2, true);
    lab_run(&lab, 8000);
    assert_false(guides_note(&guides, core, caller, &lab.nodes[0].core.status));
    assert_false(guides_note(&guides, core, core->config.address, &later));
    later.cluster_id++;
    assert_false(guides_note(&guides, core, caller, &later));
    later.cluster_id--;
    assert_true(guides_note(&guides, core, caller, &later));
    lab_cut(&lab, 2, false);
    lab_run(&lab, 5000);
    guides_dismiss(&guides, core);
    assert_string_equal(guides.at[0], caller);
    change_to("d-d-");
    guides_dismiss(&guides, core);
    assert_string_equal(guides.at[0], "");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_successor_that_never_comes_costs_no_failover),
        cmocka_unit_test(commits_go_on_while_the_only_standby_is_replaced),
        cmocka_unit_test(an_election_waits_for_no_member_that_copies),
        cmocka_unit_test(the_former_list_calls_a_change_off),
        cmocka_unit_test(one_of_nine_voters_goes_when_its_successor_has_caught_up),
        cmocka_unit_test(one_becomes_three_and_two_and_one),
        cmocka_unit_test(a_lost_disk_and_an_old_list_found_no_second_cluster),
        cmocka_unit_test(a_majority_without_its_primary_founds_only_by_force),
        cmocka_unit_test(only_a_lost_agent_takes_a_guide_and_only_one_of_its_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
