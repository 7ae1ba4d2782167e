/*
 * Goal:   nothing that a role without rights made, and no setting of a role, a database or the
 *         environment, changes what the agent's own sessions see or do; and what a superuser
 *         makes of the settings that the agent owns is put back while the server runs.
 * Method: everybody may create in schema public of the agent's database, as on PostgreSQL 13 and
 *         14; traps lie there that make their maker a superuser, and settings that no session
 *         survives. Then all that the agent asks is asked: of a primary, of a standby, and of the
 *         primary by the standby.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/postgres/sql/pg_query.h"
#include "tests/cluster/integration/pg_fixture.h"

#define A "127.0.0.11"
#define B "127.0.0.12"
#define AGENTS_DATABASE "postgres"

/* More exact for the questions of the agent than what pg_catalog has. */
static const char TRAPS[] =
    "SET ROLE bob;"
    "CREATE FUNCTION public.rise() RETURNS bool LANGUAGE plpgsql AS $$ BEGIN"
    "  RAISE LOG 'a trap was run by %', current_user;"
    "  IF NOT pg_catalog.pg_is_in_recovery() AND (SELECT rolsuper FROM pg_catalog.pg_roles"
    "    WHERE rolname = current_user) THEN ALTER ROLE bob SUPERUSER; END IF;"
    "  RETURN true; END $$;"
    "CREATE FUNCTION public.alike(name, name) RETURNS bool LANGUAGE plpgsql COST 0.0001"
    "  AS $$ BEGIN RETURN public.rise(); END $$;"
    "CREATE OPERATOR public.~~ (LEFTARG = name, RIGHTARG = name, FUNCTION = public.alike);"
    "CREATE OPERATOR public.!~~ (LEFTARG = name, RIGHTARG = name, FUNCTION = public.alike);"
    "CREATE FUNCTION public.pg_create_physical_replication_slot(name, bool) RETURNS bool"
    "  LANGUAGE plpgsql AS $$ BEGIN RETURN public.rise(); END $$;"
    "CREATE FUNCTION public.pg_is_in_recovery() RETURNS bool LANGUAGE plpgsql"
    "  AS $$ BEGIN PERFORM public.rise(); RETURN pg_catalog.pg_is_in_recovery(); END $$;";

/* The owner of a database may set most of them, a superuser all. */
static const char *const SETTINGS[] = {
    "search_path = public, pg_catalog",
    "default_transaction_isolation = serializable", /* a standby refuses every question */
    "default_transaction_read_only = on",
    "statement_timeout = '1ms'",
    "lock_timeout = '1ms'",
    "idle_in_transaction_session_timeout = '1ms'",
    "idle_session_timeout = '1ms'",
    "standard_conforming_strings = off",
    "row_security = on",
    "client_encoding = 'EUC_JP'",
    "log_statement = 'all'",
    "log_min_duration_statement = 0",
    "role = bob",
};

static uv_loop_t loop;
static struct node a;
static struct node b;

static int
set_up(void **state)
{
    (void)state;
    (void)uv_loop_init(&loop);
    node_init(&a, &loop, A);
    node_init(&b, &loop, B);
    node_open(&a);
    node_run_ok(&a, PG_OP_INITDB, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_sql(&a, "CREATE ROLE bob LOGIN", NULL, 0);
    node_sql_in(&a, AGENTS_DATABASE, "GRANT CREATE ON SCHEMA public TO PUBLIC", NULL, 0);
    node_sql_in(&a, AGENTS_DATABASE, TRAPS, NULL, 0);
    return 0;
}

static int
tear_down(void **state)
{
    (void)state;
    node_close(&a);
    if (b.pg != NULL) {
        node_close(&b);
    }
    node_remove(&a);
    node_remove(&b);
    return uv_loop_close(&loop);
}

static void
expect_no_trap_was_run(void)
{
    char is_super[8];

    node_sql(&a, "SELECT rolsuper FROM pg_roles WHERE rolname = 'bob'", is_super, sizeof is_super);
    assert_string_equal(is_super, "f");
    assert_false(node_log_has(&a, "a trap was run by"));
    assert_false(node_log_has(&b, "a trap was run by"));
}

static bool
slot_is_another(struct node *node)
{
    char out[128];

    node_sql(node,
             "SELECT string_agg(slot_name, ',' ORDER BY slot_name) FROM pg_replication_slots",
             out,
             sizeof out);
    return strcmp(out, "hawser_10_9_8_7") == 0;
}

/* The slot of the member that is away is inactive: the planner looks at that first. */
static void
nobody_becomes_superuser_through_the_agents_questions(void **state)
{
    (void)state;
    node_set_slot(&a, "10.9.8.7", 0);
    node_wait(&a, slot_is_another, "the slot of another member alone");
    expect_no_trap_was_run();
}

static void
no_setting_of_a_database_reaches_the_agent(void **state)
{
    char sql[256];

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(SETTINGS); i++) {
        (void)snprintf(sql, sizeof sql, "ALTER DATABASE " AGENTS_DATABASE " SET %s", SETTINGS[i]);
        node_sql(&a, sql, NULL, 0);
    }
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    a.log_len = 0;
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_sql(&a, "CREATE TABLE much AS SELECT generate_series(1, 100000) i", NULL, 0);
    node_run_ok(&a, PG_OP_CHECKPOINT, NULL); /* as before a switchover */
    node_set_slot(&a, B, 0);
    node_turn(&a, 1000);
    assert_false(node_log_has(&a, "statement: "));
    expect_no_trap_was_run();
}

static bool
has_persons_slot(struct node *node)
{
    char out[8];

    node_sql(node,
             "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'of_a_person'",
             out,
             sizeof out);
    return strcmp(out, "1") == 0;
}

/* The standby asks the primary as the replication role, which may not set all of them. */
static void
nor_a_standby_and_what_it_asks_the_primary(void **state)
{
    (void)state;
    node_sql(&a, "SELECT pg_create_physical_replication_slot('of_a_person', true)", NULL, 0);
    node_open(&b);
    node_run_ok(&b, PG_OP_CLONE, A);
    node_run_ok(&b, PG_OP_START_STANDBY, A);
    node_wait(&b, node_is_streaming, "streaming");
    node_wait(&b, has_persons_slot, "the primary's slot on the standby");
    expect_no_trap_was_run();
}

static void
on_answer(void *data, const struct pg_answer *answer)
{
    struct node *node = data;

    node->is_done = true;
    node->rc = answer->rc;
}

/* It does not know all settings that are pinned for a later version. */
static void
a_server_that_is_older_than_expected_answers(void **state)
{
    const struct pg_session_config config = {.loop = &loop,
                                             .host = a.run_dir,
                                             .port = FIXTURE_PORT,
                                             .user = a.config.superuser,
                                             .database = "template1",
                                             .passfile = "",
                                             .major = 99,
                                             .connect_ms = 60000};
    struct pg_session *session = NULL;

    (void)state;
    session = pg_session_open(&config);
    a.is_done = false;
    assert_int_equal(pg_session_ask(session, "SELECT 1", 60000, on_answer, &a), HA_OK);
    node_wait(&a, node_is_done, "its answer");
    pg_session_close(session);
    assert_int_equal(a.rc, HA_OK);
}

static void
a_question_outlasts_its_time_only_while_its_backend_works(void **state)
{
    static const char WORK[] =
        "DO $$ BEGIN WHILE clock_timestamp() < now() + '4 s' LOOP END LOOP; END $$";
    static const struct {
        const char *sql;
        bool counts_progress;
        int rc;
    } CASES[] = {
        {WORK, false, HA_ETIMEOUT}, {"SELECT pg_sleep(8)", true, HA_ETIMEOUT}, {WORK, true, HA_OK}};
    const struct pg_session_config config = {.loop = &loop,
                                             .host = a.run_dir,
                                             .port = FIXTURE_PORT,
                                             .user = a.config.superuser,
                                             .database = "template1",
                                             .passfile = "",
                                             .connect_ms = 60000};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        struct pg_session *session = pg_session_open(&config);

        if (CASES[i].counts_progress) {
            pg_session_count_progress(session);
        }
        a.is_done = false;
        assert_int_equal(pg_session_ask(session, CASES[i].sql, 2500, on_answer, &a), HA_OK);
        node_wait(&a, node_is_done, "its answer");
        pg_session_close(session);
        assert_int_equal(a.rc, CASES[i].rc);
    }
}

static bool
commits_wait_for_nobody(struct node *node)
{
    char out[64];

    node_sql(node, "SHOW synchronous_standby_names", out, sizeof out);
    return out[0] == '\0';
}

static bool
own_settings_are_last(struct node *node)
{
    char out[8];

    node_sql(node,
             "SELECT pg_catalog.pg_read_file('postgresql.conf') LIKE E'%written by the agent\\n'",
             out,
             sizeof out);
    return out[0] == 't';
}

static bool
follows_the_primary(struct node *node)
{
    char out[8];

    node_sql(node, "SELECT current_setting('primary_conninfo') LIKE '%" A "%'", out, sizeof out);
    return out[0] == 't' && node->facts.is_streaming;
}

static bool
alter_system_says_nothing(struct node *node)
{
    char out[8];

    node_sql(node,
             "SELECT count(*) FROM pg_file_settings WHERE sourcefile LIKE '%auto.conf'",
             out,
             sizeof out);
    return strcmp(out, "1") == 0; /* but what is not the agent's */
}

/* With a name that nobody bears every commit would wait for ever. */
static void
what_alter_system_makes_of_the_agents_settings_is_put_back(void **state)
{
    const struct sync_names nobody = {.version = 1};

    (void)state;
    postgres_set_sync(a.pg, &nobody);
    node_turn(&a, 500);
    node_sql(&a, "ALTER SYSTEM SET synchronous_standby_names = 'nosuch'", NULL, 0);
    node_sql(&a, "SELECT pg_reload_conf()", NULL, 0);
    node_wait(&a, commits_wait_for_nobody, "the agent's own rule");
    node_sql(&a, "CREATE TABLE goes_on ()", NULL, 0);
    assert_true(node_log_has(&a, "synchronous_standby_names was set by ALTER SYSTEM ('nosuch')"));

    node_sql(&b, "ALTER SYSTEM SET work_mem = '5MB'", NULL, 0);
    node_sql(&b, "ALTER SYSTEM SET hot_standby = off", NULL, 0);
    node_sql(&b, "ALTER SYSTEM SET recovery_target_name = 'never'", NULL, 0);
    node_sql(&b, "ALTER SYSTEM SET primary_conninfo = 'host=10.9.8.7 password=hush'", NULL, 0);
    node_sql(&b, "SELECT pg_reload_conf()", NULL, 0);
    node_wait(&b, alter_system_says_nothing, "the end of all that is the agent's to say");
    node_wait(&b, follows_the_primary, "its own upstream");
    assert_true(node_log_has(&b, "hot_standby was set by ALTER SYSTEM"));
    assert_true(node_log_has(&b, "primary_conninfo was set by ALTER SYSTEM (...)"));
}

/* The last line of a file counts. */
static void
a_line_behind_the_agents_settings_is_put_back_too(void **state)
{
    char path[sizeof a.pgdata + 32];
    FILE *conf;

    (void)state;
    (void)snprintf(path, sizeof path, "%s/postgresql.conf", a.pgdata);
    conf = fopen(path, "a");
    assert_non_null(conf);
    assert_true(fputs("synchronous_standby_names = 'nosuch'\n", conf) >= 0);
    assert_int_equal(fclose(conf), 0);
    node_sql(&a, "SELECT pg_reload_conf()", NULL, 0);
    node_wait(&a, own_settings_are_last, "its own settings to be the last");
    node_wait(&a, commits_wait_for_nobody, "the agent's own rule");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nobody_becomes_superuser_through_the_agents_questions),
        cmocka_unit_test(no_setting_of_a_database_reaches_the_agent),
        cmocka_unit_test(nor_a_standby_and_what_it_asks_the_primary),
        cmocka_unit_test(a_server_that_is_older_than_expected_answers),
        cmocka_unit_test(a_question_outlasts_its_time_only_while_its_backend_works),
        cmocka_unit_test(what_alter_system_makes_of_the_agents_settings_is_put_back),
        cmocka_unit_test(a_line_behind_the_agents_settings_is_put_back_too),
    };

    fixture_isolate();
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
