/*
 * Goal:   a standby runs with what its primary had, whatever is configured here, and says so; a
 *         primary starts though a setting is too low for its data, or for standbys.
 * Method: two servers. On the primary each of the five settings is raised in turn, and all are
 *         lowered at the end; the standby keeps the configuration that it had.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/integration/pg_fixture.h"

static const char *const SETTINGS[] = {
    "max_connections",
    "max_worker_processes",
    "max_wal_senders",
    "max_prepared_transactions",
    "max_locks_per_transaction",
};

static uv_loop_t loop;
static struct node a;
static struct node b;

static int
set_up(void **state)
{
    (void)state;
    (void)uv_loop_init(&loop);
    node_init(&a, &loop, "127.0.0.11");
    node_init(&b, &loop, "127.0.0.12");
    a.config.guardian = b.config.guardian = getenv("HAGUARD");
    node_open(&a);
    node_open(&b);
    node_run_ok(&a, PG_OP_INITDB, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_run_ok(&b, PG_OP_CLONE, a.address);
    node_run_ok(&b, PG_OP_START_STANDBY, a.address);
    node_wait(&b, node_is_streaming, "streaming");
    return 0;
}

static int
tear_down(void **state)
{
    (void)state;
    node_close(&a);
    node_close(&b);
    node_remove(&a);
    node_remove(&b);
    return uv_loop_close(&loop);
}

static long
value_of(struct node *node, const char *setting)
{
    char sql[128];
    char out[64];

    (void)snprintf(sql, sizeof sql, "SHOW %s", setting);
    node_sql(node, sql, out, sizeof out);
    return strtol(out, NULL, 10);
}

/* 0 = as before. */
static void
alter(struct node *node, const char *setting, long value)
{
    char sql[160];

    if (value == 0) {
        (void)snprintf(sql, sizeof sql, "ALTER SYSTEM RESET %s", setting);
    } else {
        (void)snprintf(sql, sizeof sql, "ALTER SYSTEM SET %s = %ld", setting, value);
    }
    node_sql(node, sql, NULL, 0);
}

static bool
is_held(struct node *node)
{
    return node->facts.is_held;
}

static bool
has_replayed(struct node *node)
{
    return node->facts.is_streaming && node->facts.replay_lsn >= a.facts.lsn;
}

static void
a_standby_takes_what_its_primary_has(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof SETTINGS / sizeof SETTINGS[0]; i++) {
        const long was = value_of(&b, SETTINGS[i]);

        alter(&a, SETTINGS[i], was + 7);
        node_run_ok(&a, PG_OP_STOP_FAST, NULL);
        node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
        node_wait(&b, is_held, "the replay to pause, and its agent to know why");
        node_run_ok(&b, PG_OP_STOP_FAST, NULL);
        node_run_ok(&b, PG_OP_START_STANDBY, a.address);
        assert_int_equal(value_of(&b, SETTINGS[i]), was + 7);
        node_wait(&b, has_replayed, "the replay to go on");
        assert_false(b.facts.is_held);
        assert_non_null(strstr(b.facts.pending, ", configured "));
    }
}

static bool
is_held_with_all_wal(struct node *node)
{
    return node->facts.is_held && node->facts.lsn >= a.facts.lsn;
}

/* It has received two changes, and is started for the first: the second hides where its WAL ends.
 * An election must not take the position of its replay for all that it has confirmed (INV-9). */
static void
a_standby_that_is_held_at_its_start_does_not_know_its_position(void **state)
{
    const long was = value_of(&a, SETTINGS[0]);
    uint64_t received;

    (void)state;
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    for (long more = 1; more <= 2; more++) {
        alter(&a, SETTINGS[0], was + more);
        node_run_ok(&a, PG_OP_STOP_FAST, NULL);
        node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    }
    node_run_ok(&b, PG_OP_START_STANDBY, a.address);
    node_wait(&b, is_held_with_all_wal, "the replay to pause at the first change");
    received = b.facts.lsn;
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    node_run_ok(&b, PG_OP_START_STANDBY, "");
    assert_true(b.facts.is_held && b.facts.lsn < received);
    assert_true(b.facts.has_unread_wal);
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    node_run_ok(&b, PG_OP_START_STANDBY, a.address);
    node_wait(&b, has_replayed, "the replay to go on");
    assert_false(b.facts.has_unread_wal);
}

/* Its agent is another one and remembers nothing: the first try fails, the second does not. */
static void
a_standby_with_too_little_starts(void **state)
{
    (void)state;
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    node_close(&b);
    node_open(&b);
    node_run_ok(&b, PG_OP_START_STANDBY, a.address);
    for (size_t i = 0; i < sizeof SETTINGS / sizeof SETTINGS[0]; i++) {
        assert_int_equal(value_of(&b, SETTINGS[i]), value_of(&a, SETTINGS[i]));
    }
    node_wait(&b, has_replayed, "the replay to go on");
}

static void
a_pause_by_a_person_is_left_alone(void **state)
{
    (void)state;
    node_sql(&b, "SELECT pg_wal_replay_pause()", NULL, 0);
    node_turn(&b, 1500);
    assert_false(b.facts.is_held);
    node_sql(&b, "SELECT pg_wal_replay_resume()", NULL, 0);
}

static void
what_is_lowered_again_comes_with_the_next_start(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof SETTINGS / sizeof SETTINGS[0]; i++) {
        alter(&a, SETTINGS[i], 0);
    }
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    assert_string_equal(a.facts.pending, "");
    node_wait(&b, has_replayed, "the replay to go on");
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    node_run_ok(&b, PG_OP_START_STANDBY, a.address);
    assert_string_equal(b.facts.pending, "");
    for (size_t i = 0; i < sizeof SETTINGS / sizeof SETTINGS[0]; i++) {
        assert_int_equal(value_of(&b, SETTINGS[i]), value_of(&a, SETTINGS[i]));
    }
}

static void
a_primary_starts_with_the_prepared_transactions_that_it_has(void **state)
{
    (void)state;
    alter(&a, "max_prepared_transactions", 5);
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_sql(&a, "BEGIN; CREATE TABLE prepared (i int); PREPARE TRANSACTION 'one'", NULL, 0);
    alter(&a, "max_prepared_transactions", 0);
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    assert_string_equal(a.facts.pending, "max_prepared_transactions 5, configured 0");
    node_sql(&a, "COMMIT PREPARED 'one'", NULL, 0);
}

static void
wal_level_minimal_is_no_end(void **state)
{
    char out[32];

    (void)state;
    node_sql(&a, "ALTER SYSTEM SET wal_level = minimal", NULL, 0);
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_sql(&a, "SHOW wal_level", out, sizeof out);
    assert_string_equal(out, "replica");
    assert_string_equal(a.facts.pending, "wal_level replica, configured minimal");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_standby_takes_what_its_primary_has),
        cmocka_unit_test(a_standby_that_is_held_at_its_start_does_not_know_its_position),
        cmocka_unit_test(a_standby_with_too_little_starts),
        cmocka_unit_test(a_pause_by_a_person_is_left_alone),
        cmocka_unit_test(what_is_lowered_again_comes_with_the_next_start),
        cmocka_unit_test(a_primary_starts_with_the_prepared_transactions_that_it_has),
        cmocka_unit_test(wal_level_minimal_is_no_end),
    };

    fixture_isolate();
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
