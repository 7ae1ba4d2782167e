/*
 * Goal:   no session of the agent begins with a setting that its server would refuse it for: one
 *         that the server's version does not know, or that the role may not set.
 * Method: the texts for both kinds of roles and for servers of several versions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/postgres/sql/pg_pins.h"

static bool
names(bool is_superuser, unsigned major, const char *setting)
{
    char text[PG_PINS_MAX];

    pg_pins_text(is_superuser, major, text);
    return strstr(text, setting) != NULL;
}

static void
every_session_says_where_names_are_looked_up(void **state)
{
    (void)state;
    for (unsigned major = 0; major < 20; major++) {
        assert_true(names(true, major, "-c search_path=pg_catalog,pg_temp "));
        assert_true(names(false, major, "-c search_path=pg_catalog,pg_temp "));
    }
}

/* A person loads a library for one database, or one role, and it is not on each member. */
static void
no_session_begins_with_a_library_of_others(void **state)
{
    (void)state;
    assert_true(names(true, 13, "-c session_preload_libraries= "));
    assert_true(names(true, 13, "-c local_preload_libraries= "));
    assert_true(names(false, 13, "-c local_preload_libraries="));
    assert_false(names(false, 18, "session_preload_libraries"));
}

/* With enable_nestloop=off, or jit_above_cost=0, each look took a second. */
static void
no_question_of_the_agent_is_compiled(void **state)
{
    (void)state;
    assert_true(names(true, 13, "-c jit=off "));
    assert_true(names(false, 18, "-c jit=off "));
}

static void
a_server_is_told_only_what_its_version_knows(void **state)
{
    (void)state;
    assert_false(names(true, 13, "idle_session_timeout"));
    assert_true(names(true, 14, "idle_session_timeout"));
    assert_false(names(true, 16, "transaction_timeout"));
    assert_true(names(true, 17, "transaction_timeout"));
    assert_false(names(true, 16, "event_triggers"));
    assert_true(names(true, 17, "event_triggers"));
    assert_false(names(true, 0, "idle_session_timeout"));
}

static void
a_role_without_rights_sets_nothing_that_is_the_superusers(void **state)
{
    (void)state;
    assert_true(names(true, 18, "log_statement"));
    assert_false(names(false, 18, "-c log_"));
    assert_false(names(false, 18, "event_triggers"));
    assert_true(names(false, 18, "statement_timeout"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_session_says_where_names_are_looked_up),
        cmocka_unit_test(no_session_begins_with_a_library_of_others),
        cmocka_unit_test(no_question_of_the_agent_is_compiled),
        cmocka_unit_test(a_server_is_told_only_what_its_version_knows),
        cmocka_unit_test(a_role_without_rights_sets_nothing_that_is_the_superusers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
