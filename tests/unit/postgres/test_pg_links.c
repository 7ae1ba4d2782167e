/*
 * Goal:   root creates nothing, and gives nothing away, in a directory of its own to which
 *         PostgreSQL's user has laid a link.
 * Method: each deed is done twice: where the link leads to root's directory, and after that
 *         directory has become the user's, as a real disk for the WAL is. It needs root.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/backup/pg_archive_marks.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/datadir/pg_swap.h"
#include "agent/postgres/datadir/pg_tblspc.h"
#include "agent/postgres/health/pg_probe_host.h"

#define USER 54321

static char home[64];
static char roots[64]; /* on another file system, where the ballast goes into pg_wal */
static char pgdata[96];
static struct postgres pg;

static bool
roots_has(const char *name)
{
    char path[256];
    struct stat st;

    (void)snprintf(path, sizeof path, "%s/%s", roots, name);
    return lstat(path, &st) == 0;
}

static void
needs_root(void)
{
    if (geteuid() != 0) {
        skip();
    }
    assert_int_equal(chown(pgdata, USER, USER), 0);
}

static void
only_for_its_owner(void (*deed)(void), const char *name)
{
    needs_root();
    deed();
    assert_false(roots_has(name));
    assert_int_equal(chown(roots, USER, USER), 0);
    deed();
    assert_true(roots_has(name));
}

static void
note_hole(void)
{
    struct pg_archive_job job = {.pgdata = pgdata, .segment_bytes = 1 << 20, .has_hole = true};

    (void)mkdir("data/pg_wal/archive_status", 0700);
    pg_archive_marks_lead(&job);
}

static void
write_history(void)
{
    char path[256];
    struct pg_text text = {0};

    (void)snprintf(path, sizeof path, "%s/pg_wal/00000002.history", pgdata);
    (void)!pg_file_put(&pg, path, &text, NULL);
}

static void
keep_ballast(void)
{
    struct pg_probe_job job = {.ballast_bytes = 4096};

    (void)mkdir("data/global", 0700);
    (void)mkdir("data/global/pg_control", 0700);
    (void)snprintf(job.pgdata, sizeof job.pgdata, "%s", pgdata);
    pg_probe_host_run(&job);
}

static void
note_tablespace(void)
{
    (void)!pg_tblspc_note(&pg, "data/pg_wal", "/anywhere", NULL);
}

static void
files_are_made_only_where_the_user_could_make_them(void **state)
{
    static const struct {
        void (*deed)(void);
        const char *name;
    } ROWS[] = {{note_hole, "archive_status/hole"},
                {write_history, "00000002.history"},
                {keep_ballast, "hawser.ballast"},
                {note_tablespace, "pg_tblspc/0"}};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        only_for_its_owner(ROWS[i].deed, ROWS[i].name);
        assert_int_equal(chown(roots, 0, 0), 0);
    }
}

static void
notes_of_tablespaces_follow_no_link(void **state)
{
    (void)state;
    needs_root();
    assert_int_equal(symlink(roots, "data/pg_tblspc"), 0);
    assert_int_equal(pg_tblspc_note(&pg, pgdata, "/anywhere", NULL), HA_EIO);
    assert_false(roots_has("0"));
}

static void
a_link_in_the_place_of_pgdata_is_not_given_away(void **state)
{
    struct err err = {0};
    struct stat st;

    (void)state;
    needs_root();
    assert_int_equal(rename("data", "gone") + symlink(roots, "data"), 0);
    assert_int_equal(mkdir("data/.hawser.new", 0700), 0); /* so it is taken for a mount point */
    assert_int_equal(pg_swap_prepare(&pg, &err), HA_EREFUSED);
    assert_int_equal(stat(roots, &st), 0);
    assert_int_equal(st.st_uid, 0);
}

static int
set_up(void **state)
{
    (void)state;
    (void)snprintf(home, sizeof home, "/tmp/hawser-links-XXXXXX");
    (void)snprintf(roots, sizeof roots, "/dev/shm/hawser-links-XXXXXX");
    if (mkdtemp(home) == NULL || mkdtemp(roots) == NULL) {
        return -1;
    }
    (void)snprintf(pgdata, sizeof pgdata, "%s/data", home);
    pg.config.pgdata = pgdata;
    pg.config.uid = pg.config.gid = USER;
    return chmod(home, 0755) != 0 || chdir(home) != 0 || mkdir("data", 0700) != 0 ||
           symlink(roots, "data/pg_wal") != 0;
}

static int
tear_down(void **state)
{
    (void)state;
    pg_file_remove_tree(home);
    pg_file_remove_tree(roots);
    return chdir("/");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(files_are_made_only_where_the_user_could_make_them),
        TEST(notes_of_tablespaces_follow_no_link),
        TEST(a_link_in_the_place_of_pgdata_is_not_given_away),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
