/*
 * Goal:   a change of addresses keeps who is who, in the state and in the document.
 * Method: a founded cluster of two databases and a witness, whose databases swap their addresses.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "store/commands/apply.h"
#include "store/document/document_move.h"
#include "store/state/state_check.h"

static struct state s;
static struct move move;

static int
begin(void **state)
{
    static const struct command FOUND = {
        .type = COMMAND_FOUND,
        .found = {.cluster_id = 7,
                  .declaration = {.primary = "10.0.0.1",
                                  .lease_ms = 2000,
                                  .failover = FAILOVER_AUTO,
                                  .n_members = 3,
                                  .members = {{"10.0.0.1", MEMBER_DATABASE},
                                              {"10.0.0.11", MEMBER_DATABASE},
                                              {"10.0.0.3", MEMBER_WITNESS}}}}};

    (void)state;
    state_init(&s);
    assert_int_equal(apply_command(&s, &FOUND), HA_OK);
    move = (struct move){.n = 3,
                         .rows = {{.id = s.members[0].id, .to = "10.0.0.11"},
                                  {.id = s.members[1].id, .to = "10.0.0.1"},
                                  {.id = s.members[2].id, .to = "fd00::9"}}};
    assert_int_equal(move_resolve(&move, &s, NULL), HA_OK);
    return 0;
}

static void
members_keep_their_ids_and_roles_also_when_it_is_done_twice(void **state)
{
    static struct state once;

    (void)state;
    (void)snprintf(s.expelled[0], HA_ADDRESS_MAX, "fd00::9");
    move_apply(&move, &s);
    assert_null(state_fault(&s));
    assert_int_equal(state_member_at(&s, "10.0.0.11")->id, member_id("10.0.0.1", 1));
    assert_string_equal(s.declaration.primary, "10.0.0.11");
    assert_int_equal(s.declaration.failover, FAILOVER_AUTO);
    assert_true(declaration_lists(&s.declaration, "fd00::9"));
    assert_false(declaration_may_lead(&s.declaration, "fd00::9"));
    assert_string_equal(s.expelled[0], "");
    memcpy(&once, &s, sizeof s);
    assert_int_equal(move_resolve(&move, &s, NULL), HA_OK);
    move_apply(&move, &s);
    assert_memory_equal(&once.members, &s.members, sizeof s.members);
    assert_true(declaration_equals(&once.declaration, &s.declaration));
}

/* As after a forced recovery: the policy needs a standby that is declared, and no member yet. */
static void
a_list_that_needs_its_absent_members_keeps_them(void **state)
{
    (void)state;
    s.declaration.sync = SYNC_STRICT;
    memset(&s.members[1], 0, 2 * sizeof s.members[1]);
    move = (struct move){.n = 1, .rows = {{.id = s.members[0].id, .to = "10.0.1.1"}}};
    assert_int_equal(move_resolve(&move, &s, NULL), HA_OK);
    move_apply(&move, &s);
    assert_null(state_fault(&s));
    assert_string_equal(s.declaration.primary, "10.0.1.1");
    assert_int_equal(s.declaration.n_members, 3);
}

static void
a_missing_doubled_or_unknown_member_is_refused(void **state)
{
    struct move wrong[4] = {move, move, move, move};

    (void)state;
    wrong[0].n = 2;
    wrong[1].rows[2].id = move.rows[0].id;
    wrong[2].rows[2].id = 1;
    memcpy(wrong[3].rows[2].to, move.rows[0].to, HA_ADDRESS_MAX);
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(move_resolve(&wrong[i], &s, NULL), HA_EINVAL);
    }
}

static void
the_entries_of_a_member_follow_it_and_rules_keep_their_text(void **state)
{
    static const struct document_entry ROWS[][2] = {
        {{DOCUMENT_POSTGRES, "10.0.0.1", "work_mem", "1MB"},
         {DOCUMENT_POSTGRES, "10.0.0.11", "work_mem", "1MB"}},
        {{DOCUMENT_POSTGRES, "10.0.0.11", "work_mem", "2MB"},
         {DOCUMENT_POSTGRES, "10.0.0.1", "work_mem", "2MB"}},
        {{DOCUMENT_HBA, "all", "", "host all all 10.0.0.1/32 reject"},
         {DOCUMENT_HBA, "all", "", "host all all 10.0.0.1/32 reject"}},
        {{DOCUMENT_HBA, "10.0.0.1", "", "host all all all scram-sha-256"},
         {DOCUMENT_HBA, "10.0.0.11", "", "host all all all scram-sha-256"}},
        {{DOCUMENT_TAG, "10.0.0.11", "upstream", "10.0.0.1"},
         {DOCUMENT_TAG, "10.0.0.1", "upstream", "10.0.0.11"}},
        {{DOCUMENT_TAG, "all", "scheduled restart of 10.0.0.11", "{\"member\":\"10.0.0.11\"}"},
         {DOCUMENT_TAG, "all", "scheduled restart of 10.0.0.1", "{\"member\":\"10.0.0.1\"}"}},
        {{DOCUMENT_AGENT, "all", "HA_CLONE_FROM", "10.0.0.11"},
         {DOCUMENT_AGENT, "all", "HA_CLONE_FROM", "10.0.0.1"}}};
    static const struct document_entry STALE = {DOCUMENT_TAG, "fd00::9", "nosync", "true"};
    static struct document docs[3];
    static struct document_draft draft;

    (void)state;
    for (size_t k = 0; k < 2; k++) {
        document_draft_open(&draft, &docs[k]);
        for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
            assert_int_equal(document_draft_put(&draft, &ROWS[i][k], 0, NULL), HA_OK);
        }
    }
    assert_int_equal(document_set(&docs[0], &STALE, NULL), HA_OK);
    document_draft_open(&draft, &docs[2]);
    assert_int_equal(document_move(&docs[0], &move, &draft, NULL), HA_OK);
    assert_int_equal(docs[2].len, docs[1].len);
    assert_memory_equal(docs[2].bytes, docs[1].bytes, docs[1].len);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(members_keep_their_ids_and_roles_also_when_it_is_done_twice, begin),
        cmocka_unit_test_setup(a_list_that_needs_its_absent_members_keeps_them, begin),
        cmocka_unit_test_setup(a_missing_doubled_or_unknown_member_is_refused, begin),
        cmocka_unit_test_setup(the_entries_of_a_member_follow_it_and_rules_keep_their_text, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
