/*
 * Goal:   whatever lies in or around a data directory either works, or is refused by its name while
 *         the data are whole: links, mounts, leftovers, settings from before the agent.
 * Method: for each test a new primary, whose PGDATA is a mount point, and a stopped copy of it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/integration/pg_fixture.h"

#define A "127.0.0.11"
#define B "127.0.0.12"

static uv_loop_t loop;
static struct node a;
static struct node b;

static bool
has_upkeep(struct node *node)
{
    return node_has_logged(node, LOG_LEVEL_DEBUG, "rewind_source");
}

static bool
has_no_old(struct node *node)
{
    return !node->facts.has_old;
}

/* A line of shell in the node's volume, where PGDATA is `data`. */
static void
in_volume(const struct node *node, const char *line)
{
    shell_run("cd %s/v && %s", node->root, line);
}

static int
set_up(void **state)
{
    (void)state;
    (void)uv_loop_init(&loop);
    node_init(&a, &loop, A);
    node_init(&b, &loop, B);
    a.config.guardian = b.config.guardian = getenv("HAGUARD");
    a.config.initdb_args = "--wal-segsize=1";
    in_volume(&a, "mkdir data && mount -t tmpfs tmpfs data");
    in_volume(&b, "mount -t tmpfs -o mode=755 tmpfs $PWD");
    node_open(&a);
    node_run_ok(&a, PG_OP_INITDB, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_wait(&a, has_upkeep, "the rights of who copies it");
    node_open(&b);
    node_run_ok(&b, PG_OP_CLONE, A);
    file_touch(b.pgdata, "proof-of-the-old");
    return 0;
}

static int
tear_down(void **state)
{
    (void)state;
    node_close(&a);
    node_close(&b);
    shell_run("umount -l %s %s/v", a.pgdata, b.root);
    node_remove(&a);
    node_remove(&b);
    return uv_loop_close(&loop);
}

static void
is_refused(struct node *node, enum pg_op op, const char *how)
{
    assert_int_equal(node_run(node, op, node == &b ? A : NULL), HA_EREFUSED);
    if (strstr(node->text, how) == NULL) {
        fail_msg("%s", node->text);
    }
    assert_true(file_is_there(b.pgdata, "proof-of-the-old"));
}

static void
streams(struct node *node)
{
    node_run_ok(node, PG_OP_START_STANDBY, node == &b ? A : B);
    node_wait(node, node_is_streaming, "streaming");
}

static void
shows(struct node *node, const char *sql, const char *wanted)
{
    char text[200];

    node_sql(node, sql, text, sizeof text);
    assert_string_equal(text, wanted);
}

/* The primary writes what the standby never gets, and dies; the standby is promoted. */
static void
part(struct node *primary, struct node *standby)
{
    node_run_ok(standby, PG_OP_FOLLOW, "");
    node_sql(primary, "CREATE TABLE lost AS SELECT 1 i", NULL, 0);
    postgres_kill(primary->pg, "test");
    node_wait(primary, node_is_stopped, "stopped");
    node_run_ok(standby, PG_OP_PROMOTE, NULL);
}

/* The roles go around once: a gets a base backup and keeps its old data. The rewind of b meets
 * a file of root, proof-of-the-old. */
static void
b_is_rewound(void)
{
    part(&a, &b);
    node_run_ok(&a, PG_OP_CLONE, B);
    streams(&a);
    part(&b, &a);
    node_run_ok(&b, PG_OP_REWIND, A);
    streams(&b);
}

/* --- the source --- */

static void
a_copy_without_a_linked_database_replaces_nothing(void **state)
{
    (void)state;
    in_volume(&a, "mv data/base/1 far && ln -s $PWD/far data/base/1");
    is_refused(&b, PG_OP_CLONE, "base/1");
    in_volume(&a, "rm data/base/1 && mv far data/base/1 && ln -s /etc/passwd data/base.txt");
    node_run_ok(&b, PG_OP_CLONE, A);
}

static void
unreadable_files_below_the_top_are_named(void **state)
{
    (void)state;
    in_volume(&a, "echo x >data/base/1/1259.bak && chmod 600 data/base/1/1259.bak");
    is_refused(&b, PG_OP_SURVEY, "base/1/1259.bak");
    in_volume(&a, "mkdir -m 755 data/log && mv data/base/1/1259.bak data/log/old.gz");
    is_refused(&b, PG_OP_CLONE, "log/old.gz");
    in_volume(&a, "chown postgres data/log/old.gz");
    node_run_ok(&b, PG_OP_CLONE, A);
}

static void
no_data_make_room_for_a_copy_that_must_fail(void **state)
{
    (void)state;
    if (b.facts.version < 15) {
        skip();
    }
    in_volume(&b, "head -c 60M /dev/zero >data/more && mount -o remount,size=140m $PWD");
    in_volume(&a, "mkdir -m 755 data/log && echo x >data/log/old.gz && chmod 600 data/log/old.gz");
    is_refused(&b, PG_OP_CLONE, "log/old.gz");
    in_volume(&a, "rm -r data/log && mv data/base/1 far && ln -s $PWD/far data/base/1");
    is_refused(&b, PG_OP_CLONE, "base/1");
    in_volume(&a, "rm data/base/1 && mv far data/base/1");
    node_run_ok(&b, PG_OP_CLONE, A);
    shell_run("test ! -e %s.old/data/PG_VERSION", b.pgdata);
}

static void
what_the_source_keeps_aside_is_not_copied(void **state)
{
    (void)state;
    streams(&b);
    b_is_rewound();
    assert_true(a.facts.has_old);
    assert_false(file_is_there(b.pgdata, ".hawser.old"));
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    /* A base backup that comes by this file fails. */
    in_volume(&a, "chmod 0 data/.hawser.old/*/PG_VERSION");
    node_run_ok(&b, PG_OP_CLONE, A);
    in_volume(&b, "test ! -e data/.hawser.old -a ! -e data.new -a -e data.old/data/PG_VERSION");
    postgres_discard(a.pg);
    node_wait(&a, has_no_old, "what was replaced to be removed");
    assert_false(file_is_there(a.pgdata, ".hawser.old"));
}

/* --- the target --- */

static void
a_tablespace_that_cannot_be_written_is_named(void **state)
{
    char sql[400];

    (void)state;
    in_volume(&a, "install -d -o postgres space");
    (void)snprintf(sql, sizeof sql, "CREATE TABLESPACE s LOCATION '%s/v/space'", a.root);
    node_sql(&a, sql, NULL, 0);
    node_sql(&a, "REVOKE CONNECT ON DATABASE postgres, template1 FROM PUBLIC", NULL, 0);
    in_volume(&a, "chmod 500 space");
    is_refused(&b, PG_OP_CLONE, "/v/space");
    in_volume(&a, "chmod 700 space");
    node_run_ok(&b, PG_OP_CLONE, A);
}

static void
directories_in_the_way_are_named_beforehand(void **state)
{
    (void)state;
    in_volume(&b, "mkdir data.old && touch data.old/precious");
    is_refused(&b, PG_OP_SURVEY, "data.old, but something else");
    in_volume(&b, "mv data.old data.old.1");
    is_refused(&b, PG_OP_SURVEY, "data.old.1, but something else");
    in_volume(&b, "mv data.old.1 mine && chmod 700 .");
    is_refused(&b, PG_OP_SURVEY, "chmod a+x");
    is_refused(&b, PG_OP_START_STANDBY, "chmod a+x");
    shell_run("%s", strstr(b.text, "chmod a+x"));
    node_run_ok(&b, PG_OP_SURVEY, A);
}

static void
wal_stays_on_its_own_disk(void **state)
{
    (void)state;
    in_volume(&b, "mv data/pg_wal wal && touch wal/precious && ln -s ../wal data/pg_wal");
    is_refused(&b, PG_OP_SURVEY, "pg_wal");
    in_volume(&b, "ln -sfn $PWD/wal data/pg_wal");
    for (int i = 0; i < 2; i++) {
        node_run_ok(&b, PG_OP_CLONE, A);
        in_volume(&b, "ls data.old/data/pg_wal/0000* >/dev/null");
        postgres_discard(b.pg);
        node_wait(&b, has_no_old, "what was replaced to be removed");
        in_volume(&b, "test data/pg_wal -ef wal/hawser.* -a -e wal/precious");
        in_volume(&b, "test $(ls wal | wc -l) = 2");
    }
    streams(&b);
    b_is_rewound();
    in_volume(&b, "test data/pg_wal -ef wal/hawser.*");
}

static bool
copies_without_data(struct node *node)
{
    return node->is_done ||
           (node->facts.data == PG_DATA_EMPTY && node->facts.clone_total_bytes != 0);
}

/* Only the disk of the WAL is too small for two, and the first copy is cut short. */
static void
wal_makes_room_on_its_own_disk_and_returns_there(void **state)
{
    (void)state;
    in_volume(&b, "mkdir wal && mount -t tmpfs -o size=100m,mode=700 tmpfs wal");
    in_volume(&b, "mv data/pg_wal/* wal && rmdir data/pg_wal && ln -s $PWD/wal data/pg_wal");
    in_volume(&b, "fallocate -l 50MiB wal/000000010000000F00000000 && chown -R postgres wal");
    b.log_len = 0;
    b.log[0] = '\0';
    node_begin(&b, PG_OP_CLONE, A);
    node_wait(&b, copies_without_data, "the copy to begin");
    assert_false(b.is_done);
    postgres_kill(b.pg, "test");
    node_wait(&b, node_is_done, "the copy to be ended");
    in_volume(&b, "test ! -e data/PG_VERSION");
    node_run_ok(&b, PG_OP_CLONE, A);
    in_volume(&b, "test data/pg_wal -ef wal/hawser.*");
    streams(&b);
}

/* As Docker mounts a config: before there are any data. */
static void
a_mounted_postgresql_conf_stays_and_counts(void **state)
{
    (void)state;
    node_close(&b);
    in_volume(&b,
              "rm -r data && mkdir data && touch data/postgresql.conf && "
              "printf 'work_mem = 7MB\\nhot_standby = off\\n' >given && chmod 444 given && "
              "mount --bind -o ro given data/postgresql.conf");
    node_open(&b);
    assert_int_equal(b.facts.data, PG_DATA_EMPTY);
    node_run_ok(&b, PG_OP_CLONE, A);
    node_run_ok(&b, PG_OP_CLONE, A);
    streams(&b);
    b_is_rewound();
    shows(&b, "SHOW work_mem", "7MB");
    in_volume(&b, "test given -ef data/postgresql.conf");
}

/* --- a start --- */

static void
settings_from_before_the_agent_are_kept(void **state)
{
    (void)state;
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    in_volume(&a,
              "cd data && echo \"include_dir 'conf.d'\" >>postgresql.conf && mkdir conf.d && "
              "printf 'WAL_LEVEL logical # why\\nmax_wal_senders=90\\nmax_replication_slots=4\\n"
              "wal_keep_size=9GB\\nshared_preload_libraries=nosuch' >conf.d/1.conf && "
              "echo \"shared_preload_libraries = 'auto_explain, /x/ha_fence'\" >conf.d/2.conf && "
              "echo \"data_directory = '/nowhere'\" >>conf.d/2.conf");
    node_close(&a);
    a.config.extra_conf = "shared_preload_libraries=pg_stat_statements";
    node_open(&a);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    shows(&a, "SHOW shared_preload_libraries", "pg_stat_statements,auto_explain");
    shows(&a, "SHOW wal_level", "logical");
    shows(&a, "SHOW max_wal_senders", "90");
    shows(&a, "SHOW max_replication_slots", "80");
    assert_true(node_log_has(&a, "setting_ignored wal_keep_size"));
    node_sql(&a, "SELECT pg_create_logical_replication_slot('sub', 'pgoutput')", NULL, 0);
    node_sql(&a, "ALTER SYSTEM SET shared_preload_libraries = auth_delay", NULL, 0);
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    shows(&a, "SHOW shared_preload_libraries", "pg_stat_statements,auth_delay");
}

static void
leftovers_are_removed_or_named(void **state)
{
    (void)state;
    in_volume(&b, "touch data/recovery.signal data/postmaster.opts");
    streams(&b);
    assert_false(file_is_there(b.pgdata, "recovery.signal"));
    node_run_ok(&a, PG_OP_STOP_FAST, NULL);
    file_touch(a.pgdata, "recovery.signal");
    is_refused(&a, PG_OP_START_PRIMARY, "recovery.signal");
}

static bool
has_logged_all(struct node *node)
{
    return node_log_has(node, "the_last_line");
}

static void
a_client_cannot_say_that_wal_is_missing(void **state)
{
    (void)state;
    node_run_ok(&b, PG_OP_START_STANDBY, "");
    node_sql(&b,
             "DO 'BEGIN RAISE LOG E''FATAL:  requested WAL segment 0 has already been removed\\n"
             "FATAL:  requested WAL segment 0 has already been removed'';"
             " RAISE LOG ''the_%_line'', ''last''; END'",
             NULL,
             0);
    node_wait(&b, has_logged_all, "the lines of the log");
    postgres_get_facts(b.pg, &b.facts);
    assert_false(b.facts.misses_wal);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        CASE(a_copy_without_a_linked_database_replaces_nothing),
        CASE(unreadable_files_below_the_top_are_named),
        CASE(no_data_make_room_for_a_copy_that_must_fail),
        CASE(what_the_source_keeps_aside_is_not_copied),
        CASE(a_tablespace_that_cannot_be_written_is_named),
        CASE(directories_in_the_way_are_named_beforehand),
        CASE(wal_stays_on_its_own_disk),
        CASE(wal_makes_room_on_its_own_disk_and_returns_there),
        CASE(a_mounted_postgresql_conf_stays_and_counts),
        CASE(settings_from_before_the_agent_are_kept),
        CASE(leftovers_are_removed_or_named),
        CASE(a_client_cannot_say_that_wal_is_missing),
    };

    fixture_isolate_to_mount();
    cmocka_set_test_filter(argc > 1 ? argv[1] : "*");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
