/*
 * Goal:   a copy or a rewind destroys nothing that lies where it works: no tablespace among the
 *         data that it replaces, nobody else's files beside a tablespace, and no old data for want
 *         of room that is there.
 * Method: two servers on one host, whose tablespaces and disks (tmpfs) are laid out by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/cluster/integration/pg_fixture.h"

#define A "127.0.0.11"
#define B "127.0.0.12"

static uv_loop_t loop;
static struct node a;
static struct node b;

static int
set_up(void **state)
{
    char volume[400];

    (void)state;
    (void)uv_loop_init(&loop);
    node_init(&a, &loop, A);
    node_init(&b, &loop, B);
    a.config.guardian = b.config.guardian = getenv("HAGUARD");
    (void)snprintf(volume, sizeof volume, "%s/v", b.root);
    /* That of a is a fresh volume, mounted at PGDATA itself. */
    shell_run("mkdir %s && mount -t tmpfs -o size=700m tmpfs %s && mkdir -m 700 %s/lost+found",
              a.pgdata,
              a.pgdata,
              a.pgdata);
    a.config.sick_ms = 10000;
    a.config.disk_reserve = 1 << 20;
    return mount("tmpfs", volume, "tmpfs", 0, "size=230m,mode=755");
}

static int
tear_down(void **state)
{
    char volume[400];

    (void)state;
    node_close(&a);
    node_close(&b);
    (void)snprintf(volume, sizeof volume, "%s/v", b.root);
    (void)umount2(volume, MNT_DETACH);
    (void)umount2(a.pgdata, MNT_DETACH);
    node_remove(&a);
    node_remove(&b);
    return uv_loop_close(&loop);
}

static bool
has_upkeep(struct node *node)
{
    return node_has_logged(node, LOG_LEVEL_DEBUG, "rewind_source");
}

/* The old data of b are whole, and a copy of a may take their place. */
static void
a_primary_and_what_was_its_standby(void **state)
{
    (void)state;
    node_open(&a);
    node_run_ok(&a, PG_OP_INITDB, NULL);
    node_run_ok(&a, PG_OP_START_PRIMARY, NULL);
    node_wait(&a, has_upkeep, "the rights of who copies it");
    node_open(&b);
    node_run_ok(&b, PG_OP_CLONE, A);
    node_run_ok(&b, PG_OP_START_STANDBY, A);
    node_run_ok(&b, PG_OP_SURVEY, A); /* beside a server that runs */
}

static bool
has_ballast(struct node *node)
{
    return file_is_there(node->pgdata, "pg_wal/hawser.ballast");
}

/* What the agent itself put there is no hindrance: not what it keeps aside, not its ballast. */
static void
a_rewind_where_pgdata_is_a_mount_point(void **state)
{
    (void)state;
    node_wait(&a, has_ballast, "the ballast");
    node_wait(&b, node_is_streaming, "streaming");
    node_run_ok(&b, PG_OP_FOLLOW, "");
    node_sql(&a, "CREATE TABLE lost AS SELECT 1 i", NULL, 0);
    postgres_kill(a.pg, "test");
    node_wait(&a, node_is_stopped, "stopped");
    node_run_ok(&b, PG_OP_PROMOTE, NULL);
    node_run_ok(&a, PG_OP_REWIND, B);
    node_run_ok(&a, PG_OP_START_STANDBY, B);
    node_wait(&a, node_is_streaming, "streaming");
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    node_run_ok(&a, PG_OP_PROMOTE, NULL);
    file_touch(b.pgdata, "proof-of-the-old");
}

static void
make_space(const char *path, const char *name)
{
    char sql[600];

    shell_run("mkdir -p %s && chown postgres %s", path, path);
    (void)snprintf(sql, sizeof sql, "CREATE TABLESPACE %s LOCATION '%s'", name, path);
    node_sql(&a, sql, NULL, 0);
    (void)snprintf(sql, sizeof sql, "CREATE TABLE of_%s TABLESPACE %s AS SELECT 7 i", name, name);
    node_sql(&a, sql, NULL, 0);
}

static void
is_refused(const char *how)
{
    static const enum pg_op OPS[] = {PG_OP_SURVEY, PG_OP_CLONE, PG_OP_REWIND};

    for (size_t i = 0; i < HA_COUNT_OF(OPS); i++) {
        assert_int_equal(node_run(&b, OPS[i], A), HA_EREFUSED);
        if (strstr(b.text, how) == NULL) {
            fail_msg("%s", b.text);
        }
        assert_true(file_is_there(b.pgdata, "proof-of-the-old"));
    }
}

static void
what_a_copy_would_replace_holds_no_tablespace(void **state)
{
    static const char *const PLACES[] = {"data/nested", "data.old/nested", "data.new/nested"};
    static const char *const TEXTS[] = {
        "nested is inside PGDATA,", "nested is inside PGDATA.old,", "nested is inside PGDATA.new,"};
    char path[500];
    char text[32];

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(PLACES); i++) {
        (void)snprintf(path, sizeof path, "%s/v/%s", b.root, PLACES[i]);
        make_space(path, "nested");
        is_refused(TEXTS[i]);
        assert_non_null(strstr(b.text, "DROP TABLESPACE nested"));
        node_sql(&a, "CHECKPOINT; SELECT i FROM of_nested", text, sizeof text);
        assert_string_equal(text, "7");
        node_sql(&a, "DROP TABLE of_nested", NULL, 0);
        node_sql(&a, "DROP TABLESPACE nested", NULL, 0);
        shell_run("rmdir %s; rmdir %s.old %s.new 2>/dev/null; true", path, b.pgdata, b.pgdata);
    }
}

/* The path does not tell; nor does it where the tablespace is around the data. */
static void
a_link_into_the_data_is_seen_through(void **state)
{
    char path[500];

    (void)state;
    shell_run("mkdir %s/inner && chown postgres %s/inner && ln -s %s/inner %s/link",
              b.pgdata,
              b.pgdata,
              b.pgdata,
              b.root);
    (void)snprintf(path, sizeof path, "%s/link", b.root);
    make_space(path, "linked");
    is_refused("linked is inside PGDATA,");
    node_sql(&a, "DROP TABLE of_linked", NULL, 0);
    node_sql(&a, "DROP TABLESPACE linked", NULL, 0);
    (void)snprintf(path, sizeof path, "%s/v", b.root);
    make_space(path, "around");
    is_refused("around contains PGDATA,");
    node_sql(&a, "DROP TABLE of_around", NULL, 0);
    node_sql(&a, "DROP TABLESPACE around", NULL, 0);
    node_run_ok(&b, PG_OP_SURVEY, A);
}

static void
a_file_that_the_source_cannot_read_is_named(void **state)
{
    (void)state;
    shell_run("echo x >%s/roots-own && chmod 600 %s/roots-own", a.pgdata, a.pgdata);
    is_refused("\"roots-own\"");
    shell_run("rm %s/roots-own && chown root %s/lost+found", a.pgdata, a.pgdata);
    is_refused("\"lost+found\"");
    shell_run("chown postgres %s/lost+found", a.pgdata);
}

static void
a_disk_that_is_mounted_in_the_data_is_not_swapped_away(void **state)
{
    char path[500];

    (void)state;
    (void)snprintf(path, sizeof path, "%s/pg_wal", b.pgdata);
    assert_int_equal(mount(path, path, NULL, MS_BIND, NULL), 0);
    is_refused("a disk is mounted inside it");
    assert_int_equal(umount(path), 0);
}

static void
set_disk(const char *size)
{
    shell_run("mount -o remount,size=%s %s/v", size, b.root);
}

static bool
has_no_old(struct node *node)
{
    return !node->facts.has_old;
}

static void
old_data_stay_where_the_copy_fits_beside_them(void **state)
{
    char path[500];

    (void)state;
    (void)snprintf(path, sizeof path, "%s/space", a.root);
    make_space(path, "far"); /* on another disk than b's data */
    node_sql(&a,
             "CREATE TABLE big TABLESPACE far AS SELECT repeat('x', 1000) FROM "
             "generate_series(1, 150000)",
             NULL,
             0);
    node_run_ok(&b, PG_OP_CLONE, A);
    assert_false(node_log_has(&b, "no_room"));
    shell_run("test -e %s.old/data/proof-of-the-old", b.pgdata);
    node_run_ok(&b, PG_OP_START_STANDBY, A);
    postgres_discard(b.pg);
    node_wait(&b, has_no_old, "what was replaced to be removed");
    node_run_ok(&b, PG_OP_STOP_FAST, NULL);
    file_touch(b.pgdata, "proof-of-the-old");
}

static void
data_whose_removal_would_not_help_stay(void **state)
{
    (void)state;
    set_disk("95m");
    assert_int_equal(node_run(&b, PG_OP_CLONE, A), HA_ENOSPC);
    assert_non_null(strstr(b.text, "for a base backup: free "));
    assert_true(file_is_there(b.pgdata, "proof-of-the-old"));
    assert_int_equal(b.facts.data, PG_DATA_STANDBY);
}

static void
nothing_is_removed_on_a_guess(void **state)
{
    (void)state;
    node_sql_in(&a, "postgres", "REVOKE pg_read_all_stats FROM \"rep\\user\"", NULL, 0);
    (void)node_run(&b, PG_OP_CLONE, A); /* it may fit, or not */
    assert_true(node_has_logged(&b, LOG_LEVEL_WARN, "clone"));
    shell_run("test -e %s/proof-of-the-old -o -e %s.old/data/proof-of-the-old", b.pgdata, b.pgdata);
    node_sql_in(&a, "postgres", "GRANT pg_read_all_stats TO \"rep\\user\"", NULL, 0);
}

static void
old_data_go_where_there_is_no_other_way(void **state)
{
    (void)state;
    postgres_discard(b.pg);
    node_wait(&b, has_no_old, "what was replaced to be removed");
    set_disk("150m");
    node_run_ok(&b, PG_OP_CLONE, A);
    shell_run("test ! -e %s.old/data/PG_VERSION", b.pgdata);
    node_run_ok(&b, PG_OP_START_STANDBY, A);
    node_wait(&b, node_is_streaming, "streaming");
}

/* pg_upgrade leaves the old cluster's part of a tablespace beside the new one's. */
static void
other_servers_parts_of_a_tablespace_are_left_alone(void **state)
{
    char path[500];

    (void)state;
    (void)snprintf(path, sizeof path, "%s/space", a.root);
    shell_run("mkdir -p %s/PG_14_202107181/5 && echo x >%s/PG_14_202107181/5/precious && "
              "chown -R postgres %s/PG_14_202107181",
              path,
              path,
              path);
    node_run_ok(&b, PG_OP_FOLLOW, "");
    node_sql(&a, "INSERT INTO of_far VALUES (1000)", NULL, 0);
    postgres_kill(a.pg, "test");
    node_wait(&a, node_is_stopped, "stopped");
    node_run_ok(&b, PG_OP_PROMOTE, NULL);
    assert_int_equal(node_run(&a, PG_OP_REWIND, B), HA_EFAILED);
    assert_non_null(strstr(a.text, "which is in the tablespace"));
    node_run_ok(&a, PG_OP_CLONE, B);
    node_run_ok(&a, PG_OP_START_STANDBY, B);
    node_wait(&a, node_is_streaming, "streaming");
    postgres_discard(a.pg);
    node_wait(&a, has_no_old, "what was replaced to be removed");
    shell_run("test -e %s/PG_14_202107181/5/precious && ! ls -d %s/PG_1[5-9]*", path, path);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_primary_and_what_was_its_standby),
        cmocka_unit_test(a_rewind_where_pgdata_is_a_mount_point),
        cmocka_unit_test(what_a_copy_would_replace_holds_no_tablespace),
        cmocka_unit_test(a_link_into_the_data_is_seen_through),
        cmocka_unit_test(a_file_that_the_source_cannot_read_is_named),
        cmocka_unit_test(a_disk_that_is_mounted_in_the_data_is_not_swapped_away),
        cmocka_unit_test(old_data_stay_where_the_copy_fits_beside_them),
        cmocka_unit_test(data_whose_removal_would_not_help_stay),
        cmocka_unit_test(nothing_is_removed_on_a_guess),
        cmocka_unit_test(old_data_go_where_there_is_no_other_way),
        cmocka_unit_test(other_servers_parts_of_a_tablespace_are_left_alone),
    };

    fixture_isolate_to_mount();
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
