/*
 * Goal:   what could not be removed of older data costs no newer ones, and of a copy that was cut
 *         short nothing stays behind, wherever its tablespaces are.
 * Method: side directories made by hand, no server; reading a directory fails when it is told to.
 */
#include <dirent.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/datadir/pg_swap_old.h"
#include "agent/postgres/datadir/pg_tblspc.h"
#include "agent/postgres/process/pg_job.h"

static char root[] = "/tmp/hawser-swap-XXXXXX";
static char pgdata[64];
static uv_loop_t loop;
static struct postgres pg;
static int tidy_rc;
static bool is_disk_ill;

/* The linker puts this one in the place of readdir(), and calls that "__real_readdir64". */
struct dirent *__real_readdir64(DIR *dir);
struct dirent *__wrap_readdir64(DIR *dir);

struct dirent *
__wrap_readdir64(DIR *dir)
{
    if (is_disk_ill) {
        errno = EIO;
        return NULL;
    }
    return __real_readdir64(dir);
}

/* A file of this name can be neither removed nor renamed. */
static const char *stuck;

int __real_unlinkat(int dir, const char *path, int flags);
int __wrap_unlinkat(int dir, const char *path, int flags);
int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);

static bool
is_stuck(const char *path)
{
    errno = EBUSY;
    return stuck != NULL && strstr(path, stuck) != NULL;
}

int
__wrap_unlinkat(int dir, const char *path, int flags)
{
    return is_stuck(path) ? -1 : __real_unlinkat(dir, path, flags);
}

int
__wrap_rename(const char *from, const char *to)
{
    return is_stuck(from) ? -1 : __real_rename(from, to);
}

/* A path below the test's directory; the last few stay valid. */
static const char *
at(const char *name)
{
    static char paths[8][256];
    static unsigned n;
    char *path = paths[n++ % HA_COUNT_OF(paths)];

    (void)snprintf(path, sizeof paths[0], "%s/%s", root, name);
    return path;
}

static void
make_dir(const char *name)
{
    assert_int_equal(mkdir(at(name), 0700), 0);
}

static void
put(const char *name, const char *text)
{
    FILE *f = fopen(at(name), "w");

    assert_non_null(f);
    (void)fputs(text, f);
    assert_int_equal(fclose(f), 0);
}

static void
holds(const char *name, const char *wanted)
{
    char *text;

    assert_int_equal(pg_file_read(at(name), &text, NULL), HA_OK);
    assert_string_equal(text, wanted);
    free(text);
}

static void
on_log(void *data, int level, const char *event, const char *text)
{
    (void)data;
    (void)level;
    (void)event;
    (void)text;
}

static void
on_facts(void *data, const struct pg_facts *facts)
{
    (void)data;
    (void)facts;
}

static void
close_handle(uv_handle_t *handle, void *data)
{
    (void)data;
    uv_close(handle, NULL);
}

static void
on_tidied(struct postgres *of, int rc, const char *text)
{
    (void)of;
    (void)text;
    tidy_rc = rc;
}

static void
tidy(void)
{
    tidy_rc = HA_EUNKNOWN;
    pg_job_start(&pg, PG_JOB_DATA, "", pg_swap_tidy, on_tidied);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(tidy_rc, HA_OK);
}

static int
set_up(void **state)
{
    (void)state;
    (void)snprintf(root, sizeof root, "/tmp/hawser-swap-XXXXXX");
    if (mkdtemp(root) == NULL || uv_loop_init(&loop) != 0) {
        return -1;
    }
    (void)snprintf(pgdata, sizeof pgdata, "%s/data", root);
    pg.config.pgdata = pgdata;
    pg.config.uid = geteuid();
    pg.config.gid = getegid();
    pg.config.loop = &loop;
    pg.config.callbacks.on_log = on_log;
    pg.facts.version = 15;
    pg.op.type = PG_OP_NONE;
    pg.config.callbacks.on_facts = on_facts;
    pg_report_open(&pg);
    make_dir("data");
    put("data/PG_VERSION", "15\n");
    return 0;
}

static int
tear_down(void **state)
{
    (void)state;
    stuck = NULL;
    uv_walk(&loop, close_handle, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    pg_parts_free(&pg);
    pg_file_remove_tree(root);
    return uv_loop_close(&loop);
}

/* What lies in `old` could not be moved on before this rebuild. */
static void
are_not_mixed(const char *old)
{
    char data[32];
    char marker[64];
    char version[80];
    struct err err = {0};

    (void)snprintf(data, sizeof data, "%s/data", old);
    (void)snprintf(marker, sizeof marker, "%s/hawser-side-directory", old);
    (void)snprintf(version, sizeof version, "%s/PG_VERSION", data);
    make_dir(old);
    make_dir(data);
    put(marker, "kept\n");
    put(version, "older\n");
    assert_int_equal(pg_swap_prepare(&pg, &err), HA_EREFUSED);
    assert_int_equal(pg_swap_aside(&pg, &err), HA_EREFUSED);
    assert_non_null(strstr(err.text, "Remove both"));
    holds(marker, "kept\n");
    holds(version, "older\n");
    holds("data/PG_VERSION", "15\n");
}

static void
data_that_stand_in_the_way_of_others_are_not_mixed_with_them(void **state)
{
    (void)state;
    are_not_mixed("data.old");
}

static void
nor_where_pgdata_is_a_mount_point(void **state)
{
    (void)state;
    are_not_mixed("data/.hawser.old");
}

static void
data_that_cannot_be_read_are_not_taken_for_none(void **state)
{
    (void)state;
    assert_false(pg_side_is_empty(pgdata));
    assert_true(pg_side_is_empty(at("not-there")));
    make_dir("empty");
    assert_true(pg_side_is_empty(at("empty")));
    is_disk_ill = true;
    assert_false(pg_side_is_empty(pgdata));
    assert_false(pg_side_is_empty(at("empty")));
    is_disk_ill = false;
}

/* pg_basebackup makes its links to them last. */
static void
the_tablespaces_of_a_copy_that_was_cut_short_are_removed(void **state)
{
    static const char *const SPACES[] = {"space/hawser.00000001", "other/hawser.00000001"};
    struct err err = {0};

    (void)state;
    assert_int_equal(pg_swap_prepare(&pg, &err), HA_OK);
    make_dir("data.new/data");
    make_dir("space");
    make_dir("other");
    put("space/a-persons-own", "x");
    for (size_t i = 0; i < HA_COUNT_OF(SPACES); i++) {
        char version[80];

        (void)snprintf(version, sizeof version, "%s/PG_15_202209061", SPACES[i]);
        make_dir(SPACES[i]);
        make_dir(version);
        assert_int_equal(pg_tblspc_note(&pg, at("data.new"), at(SPACES[i]), &err), HA_OK);
    }
    tidy();
    for (size_t i = 0; i < HA_COUNT_OF(SPACES); i++) {
        assert_int_not_equal(access(at(SPACES[i]), F_OK), 0);
    }
    assert_int_not_equal(access(at("data.new"), F_OK), 0);
    holds("space/a-persons-own", "x");
    holds("data/PG_VERSION", "15\n");
}

/* The power went between the side directory and the mark in it, at each point. */
static void
a_side_directory_without_its_mark_yet_is_the_agents(void **state)
{
    struct err err = {0};

    (void)state;
    make_dir("data.new");
    assert_int_equal(pg_side_mark_read(at("data.new")), MARK_MAKING);
    put("data.new/hawser-side-directory.tmp", "mak");
    assert_int_equal(pg_side_mark_read(at("data.new")), MARK_MAKING);
    assert_int_equal(pg_swap_prepare(&pg, &err), HA_OK);
    holds("data.new/hawser-side-directory", "making\n");
    assert_int_equal(unlink(at("data.new/hawser-side-directory")), 0);
    put("data.new/a-persons-own", "x");
    assert_int_equal(pg_side_mark_read(at("data.new")), MARK_FOREIGN);
    /* A mark does not make a planted link the agent's. */
    put("data.new/hawser-side-directory", "making\n");
    assert_int_equal(symlink(at("data"), at("data.new/data")), 0);
    assert_int_equal(pg_side_mark_read(at("data.new")), MARK_FOREIGN);
    assert_int_equal(pg_side_make(&pg, at("data.new"), "making", &err), HA_EREFUSED);
}

static void
discard(void)
{
    pg_swap_discard(&pg);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
}

static void
copy(void)
{
    pg.op.type = PG_OP_CLONE;
    tidy();
    assert_int_equal(pg_swap_prepare(&pg, NULL), HA_OK);
    make_dir("data.new/data");
    put("data.new/data/PG_VERSION", "copy\n");
    assert_int_equal(pg_swap_mark_whole(&pg, NULL), HA_OK);
    tidy();
    holds("data/PG_VERSION", "copy\n");
}

static void
old_data_outlive_a_copy_that_never_streamed(void **state)
{
    (void)state;
    copy();
    copy();
    holds("data.old.1/data/PG_VERSION", "15\n");
    discard();
    assert_int_not_equal(access(at("data.old.1"), F_OK), 0);
}

static void
a_rewind_does_not_hide_old_data_from_removal(void **state)
{
    (void)state;
    copy();
    pg.op.type = PG_OP_REWIND;
    tidy();
    assert_int_equal(pg_swap_aside(&pg, NULL), HA_OK);
    assert_int_equal(pg_swap_aside_done(&pg, NULL), HA_OK);
    tidy();
    assert_true(pg_side_has_old(&pg));
    discard();
    assert_int_not_equal(access(at("data.old.1"), F_OK), 0);
}

static void
a_persons_numbered_copy_is_not_removed(void **state)
{
    (void)state;
    make_dir("data.old.2");
    put("data.old.2/precious", "x");
    copy();
    discard();
    holds("data.old.2/precious", "x");
}

static void
the_marker_goes_last(void **state)
{
    (void)state;
    put("data/busy", "x");
    copy();
    stuck = "busy";
    discard();
    assert_true(pg_side_has_old(&pg));
    assert_int_not_equal(access(at("data.old/data/PG_VERSION"), F_OK), 0);
    stuck = NULL;
    discard();
    assert_int_not_equal(access(at("data.old"), F_OK), 0);
}

static void
lost_and_found_alone_hinders_no_copy(void **state)
{
    (void)state;
    assert_int_equal(unlink(at("data/PG_VERSION")), 0);
    make_dir("data/lost+found");
    copy();
}

static void
a_move_that_fails_halfway_is_taken_back(void **state)
{
    (void)state;
    make_dir("data/.hawser.new");
    put("data/busy", "x");
    put("data/last", "x");
    stuck = "busy";
    assert_int_equal(pg_swap_aside(&pg, NULL), HA_EIO);
    holds("data/PG_VERSION", "15\n");
    holds("data/last", "x");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            data_that_stand_in_the_way_of_others_are_not_mixed_with_them, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nor_where_pgdata_is_a_mount_point, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            data_that_cannot_be_read_are_not_taken_for_none, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            the_tablespaces_of_a_copy_that_was_cut_short_are_removed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_side_directory_without_its_mark_yet_is_the_agents, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            old_data_outlive_a_copy_that_never_streamed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_rewind_does_not_hide_old_data_from_removal, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_persons_numbered_copy_is_not_removed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_marker_goes_last, set_up, tear_down),
        cmocka_unit_test_setup_teardown(lost_and_found_alone_hinders_no_copy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_move_that_fails_halfway_is_taken_back, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
