/*
 * Goal:   what lies among the data that a copy replaces is seen through links and dots; of a
 *         tablespace only the part of the server itself is removed; room is reckoned for each disk.
 * Method: directories made by hand, no server.
 */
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
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/datadir/pg_place.h"
#include "agent/postgres/datadir/pg_room.h"
#include "agent/postgres/datadir/pg_tblspc.h"

#define CATALOG 202209061

static char root[] = "/tmp/hawser-place-XXXXXX";
static char pgdata[64];
static struct postgres pg;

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
put(const char *name, const void *bytes, size_t len)
{
    FILE *f = fopen(at(name), "w");

    assert_non_null(f);
    assert_int_equal(fwrite(bytes, 1, len, f), len);
    assert_int_equal(fclose(f), 0);
}

static int
set_up(void **state)
{
    const struct {
        uint64_t sysid;
        uint32_t version;
        uint32_t catalog;
    } head = {7575912345678901234ULL, 1300, CATALOG};

    (void)state;
    (void)snprintf(root, sizeof root, "/tmp/hawser-place-XXXXXX");
    if (mkdtemp(root) == NULL) {
        return -1;
    }
    (void)snprintf(pgdata, sizeof pgdata, "%s/data", root);
    pg.config.pgdata = pgdata;
    pg.config.uid = geteuid();
    pg.config.gid = getegid();
    make_dir("data");
    make_dir("data/global");
    make_dir("data/pg_tblspc");
    put("data/global/pg_control", &head, sizeof head);
    put("data/PG_VERSION", "15\n", 3);
    return 0;
}

static int
tear_down(void **state)
{
    (void)state;
    pg_file_remove_tree(root);
    return 0;
}

static void
a_name_that_only_begins_alike_is_not_inside(void **state)
{
    (void)state;
    assert_true(pg_place_is_in("/a/b", "/a"));
    assert_true(pg_place_is_in("/a", "/a"));
    assert_true(pg_place_is_in("/a", "/"));
    assert_false(pg_place_is_in("/ab", "/a"));
    assert_false(pg_place_is_in("/a", "/a/b"));
}

static void
is_in_the_way(const char *location, const char *how)
{
    const char *found = pg_place_conflict(&pg, location);

    if (how == NULL) {
        assert_null(found);
    } else {
        assert_non_null(found);
        assert_string_equal(found, how);
    }
}

static void
a_tablespace_in_the_way_is_seen(void **state)
{
    (void)state;
    make_dir("space");
    make_dir("data/inner");
    assert_int_equal(symlink(at("data/inner"), at("link")), 0);
    is_in_the_way(at("space"), NULL);
    is_in_the_way(at("data-of-another"), NULL);
    is_in_the_way(at("data.oldest"), NULL);
    is_in_the_way("/nowhere/at/all", NULL);
    is_in_the_way(at("data/inner"), "is inside PGDATA");
    is_in_the_way(at("space/../data/inner"), "is inside PGDATA");
    is_in_the_way(at("link"), "is inside PGDATA");
    is_in_the_way(at("link/not/there/yet"), "is inside PGDATA");
    is_in_the_way(at("data.new/x"), "is inside PGDATA.new");
    is_in_the_way(at("data.old/x"), "is inside PGDATA.old");
    is_in_the_way(at("data.old.3/x"), "is inside PGDATA.old");
    is_in_the_way(root, "contains PGDATA");
}

/* A copy beside the link would lie on another disk, and stay there. */
static void
the_data_stay_on_the_disk_that_a_link_names(void **state)
{
    struct err err = {0};
    char real[PG_PATH_MAX];

    (void)state;
    assert_int_equal(pg_place_follow(pgdata, real, &err), HA_OK);
    assert_string_equal(real, "");
    make_dir("disk");
    assert_int_equal(rename(pgdata, at("disk/data")), 0);
    assert_int_equal(symlink(at("disk/data"), pgdata), 0);
    assert_int_equal(pg_place_follow(pgdata, real, &err), HA_OK);
    assert_string_equal(real, at("disk/data"));
    assert_int_equal(rename(at("disk"), at("not-mounted")), 0);
    assert_int_equal(pg_place_follow(pgdata, real, &err), HA_EREFUSED);
    assert_non_null(strstr(err.text, "mount its disk"));
}

/* The kernel writes a blank as "\040". */
static void
a_mount_is_known_by_its_name_whatever_is_in_it(void **state)
{
    char text[] = "36 35 98:0 / / rw - ext4 /dev/a rw\n"
                  "37 36 98:1 /x /my\\040disk/pg\\134wal rw,noatime master:1 - ext4 /dev/b rw\n";
    char mount[PATH_MAX];
    FILE *f = fmemopen(text, strlen(text), "r");

    (void)state;
    assert_non_null(f);
    assert_true(pg_place_next_mount(f, mount));
    assert_string_equal(mount, "/");
    assert_true(pg_place_next_mount(f, mount));
    assert_string_equal(mount, "/my disk/pg\\wal");
    assert_false(pg_place_next_mount(f, mount));
    (void)fclose(f);
}

static void
only_what_the_agent_made_is_called_its_own(void **state)
{
    char base[PG_PATH_MAX];

    (void)state;
    pg_tblspc_base("/disk/space/hawser.0123abcd", base);
    assert_string_equal(base, "/disk/space");
    pg_tblspc_base("/disk/hawser.data", base);
    assert_string_equal(base, "/disk/hawser.data");
}

/* pg_upgrade and servers beside this one leave theirs in the same place. */
static void
only_its_own_part_of_a_tablespace_is_removed(void **state)
{
    static const char *const OTHERS[] = {"space/PG_15_202209062",
                                         "space/PG_14_202107181",
                                         "space/PG_15_2022090610",
                                         "space/a-persons-own"};
    struct err err = {0};

    (void)state;
    assert_int_equal(pg_control_read_catalog(pgdata), CATALOG);
    make_dir("space");
    make_dir("space/PG_15_202209061");
    put("space/PG_15_202209061/1", "x", 1);
    assert_int_equal(symlink(at("space"), at("data/pg_tblspc/16400")), 0);
    assert_int_equal(pg_tblspc_check_rewind(&pg, &err), HA_OK);
    for (size_t i = 0; i < HA_COUNT_OF(OTHERS); i++) {
        make_dir(OTHERS[i]);
        /* pg_rewind would make all that it finds there like the source's. */
        assert_int_equal(pg_tblspc_check_rewind(&pg, &err), HA_EFAILED);
        assert_non_null(strstr(err.text, strchr(OTHERS[i], '/') + 1));
        assert_int_equal(rmdir(at(OTHERS[i])), 0);
    }
    for (size_t i = 0; i < HA_COUNT_OF(OTHERS); i++) {
        make_dir(OTHERS[i]);
    }
    pg_tblspc_release(&pg, pgdata, NULL, 0);
    assert_int_not_equal(access(at("space/PG_15_202209061"), F_OK), 0);
    for (size_t i = 0; i < HA_COUNT_OF(OTHERS); i++) {
        assert_int_equal(access(at(OTHERS[i]), F_OK), 0);
    }
}

/* A copy that was cut short has no control file: its version is not known in full. */
static void
nothing_is_removed_by_half_a_name(void **state)
{
    (void)state;
    make_dir("space");
    make_dir("space/PG_15_202209061");
    assert_int_equal(symlink(at("space"), at("data/pg_tblspc/16400")), 0);
    assert_int_equal(unlink(at("data/global/pg_control")), 0);
    assert_int_equal(pg_control_read_catalog(pgdata), 0);
    pg_tblspc_release(&pg, pgdata, NULL, 0);
    assert_int_equal(access(at("space/PG_15_202209061"), F_OK), 0);
}

static void
room_is_reckoned_for_each_disk(void **state)
{
    struct pg_room room = {0};
    struct stat here;
    struct stat other;

    (void)state;
    assert_int_equal(stat(root, &here), 0);
    assert_int_equal(stat("/dev", &other), 0);
    assert_int_not_equal(here.st_dev, other.st_dev);
    pg_room_add(&room, root, 1);
    pg_room_add(&room, pgdata, 2);
    pg_room_add(&room, at("not-there"), UINT64_MAX / 2);
    assert_int_equal(room.n, 1);
    assert_int_equal(room.disks[0].bytes, 3);
    assert_null(pg_room_lacks(&room));
    pg_room_add(&room, "/dev", UINT64_MAX / 2);
    assert_int_equal(room.n, 2);
    assert_int_equal(room.disks[0].bytes, 3);
    assert_ptr_equal(pg_room_lacks(&room), &room.disks[1]);
    assert_true(pg_room_of_tree(pgdata, here.st_dev) > 0);
    assert_int_equal(pg_room_of_tree(pgdata, other.st_dev), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_name_that_only_begins_alike_is_not_inside),
        cmocka_unit_test_setup_teardown(a_tablespace_in_the_way_is_seen, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            the_data_stay_on_the_disk_that_a_link_names, set_up, tear_down),
        cmocka_unit_test(a_mount_is_known_by_its_name_whatever_is_in_it),
        cmocka_unit_test(only_what_the_agent_made_is_called_its_own),
        cmocka_unit_test_setup_teardown(
            only_its_own_part_of_a_tablespace_is_removed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nothing_is_removed_by_half_a_name, set_up, tear_down),
        cmocka_unit_test_setup_teardown(room_is_reckoned_for_each_disk, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
