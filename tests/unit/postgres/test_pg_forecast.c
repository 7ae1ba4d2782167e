/*
 * Goal:   what lasts is warned of in time, and a burst is not.
 * Method: days of made-up measurements, a minute at a time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "agent/api/api_picture.h"
#include "agent/api/findings/warnings.h"
#include "agent/postgres/health/pg_forecast.h"

#define MB (UINT64_C(1) << 20)

static struct outlook outlook;
static struct outlook_disk *const disk = &outlook.disks[0];
static struct core core;
static const struct api_view view = {.core = &core, .outlook = &outlook};
static struct picture picture = {.core = &core, .view = &view};

static int
empty_disk(void **state)
{
    (void)state;
    memset(&outlook, 0, sizeof outlook);
    memset(&core, 0, sizeof core);
    outlook.n_disks = 1;
    disk->room = (struct outlook_room){
        .name = "data", .total_bytes = 10000 * MB, .free_bytes = 10000 * MB, .has_wal = true};
    return 0;
}

/* True if any of these minutes had a warning. */
static bool
fill(unsigned minutes, uint64_t bytes_each)
{
    bool has_warned = false;

    for (unsigned i = 0; i < minutes; i++) {
        disk->room.free_bytes -= bytes_each;
        pg_forecast_note_minute(&outlook);
        pg_forecast_judge_disk(disk);
        has_warned = has_warned || disk->is_warned;
    }
    return has_warned;
}

static unsigned
measure(struct outlook_server *server, uint64_t later_s)
{
    server->at_s += later_s;
    server->xids.freeze_max_age = 200000000;
    pg_forecast_take_server(&outlook, server);
    return pg_forecast_count_warnings(&outlook);
}

static json_t *
drift_json(void)
{
    json_t *status = json_object();

    warnings_put_status(status, &picture);
    json_t *list = json_incref(json_object_get(status, "drift"));

    json_decref(status);
    return list;
}

static void
assert_says(const char *text)
{
    json_t *list = drift_json();

    assert_int_equal(json_array_size(list), 1);
    assert_string_equal(json_string_value(json_object_get(json_array_get(list, 0), "what")), text);
    json_decref(list);
}

static void
a_burst_amid_slow_growth_is_no_warning(void **state)
{
    (void)state;
    assert_false(fill(600, 1000));
    assert_false(fill(4, 2000 * MB));
    assert_false(fill(10000, 1000));
}

static void
steady_growth_is_announced_until_space_is_freed(void **state)
{
    (void)state;
    disk->content = (struct outlook_content){true, 1000 * MB, 800 * MB, 70 * MB, 30 * MB};
    assert_false(fill(18, 100 * MB));
    assert_true(fill(1, 100 * MB));
    assert_says("the data disk is running out of space: 8100 MB of 10000 MB is free (tables 1000 "
                "MB, WAL 800 MB, temporary files 70 MB, other files 30 MB); at this rate, the disk "
                "will be full in 81 min");
    disk->room.free_bytes += 1000 * MB;
    assert_false(fill(1, 0));
}

static void
a_nightly_load_is_announced_days_ahead(void **state)
{
    (void)state;
    for (unsigned day = 0; day < 7; day++) {
        (void)fill(1, 600 * MB);
        assert_int_equal(fill(1439, 0), day == 6);
    }
    assert_int_equal(disk->full_in_s / 86400, 9);
}

static void
a_disk_that_stays_low_has_no_made_up_time(void **state)
{
    (void)state;
    disk->room.free_bytes = 900 * MB;
    assert_false(fill(5, 0));
    assert_true(fill(1, 0));
    assert_says("the data disk is running out of space: 900 MB of 10000 MB is free");
}

static void
a_slot_is_blamed_after_an_hour_without_progress(void **state)
{
    struct outlook_server server = {.is_primary = true,
                                    .holders[OUTLOOK_SLOT] = {.xid = 7, .age = 3, .name = "s"}};

    (void)state;
    assert_int_equal(measure(&server, 1), 0);
    assert_int_equal(measure(&server, 9000), 0);
    server.holders[OUTLOOK_SLOT].age = 5000;
    assert_int_equal(measure(&server, 60), 0);
    assert_int_equal(measure(&server, 3599), 0);
    assert_int_equal(measure(&server, 1), 1);
    assert_says("the replication slot s prevents vacuum from removing deleted rows, so tables "
                "grow; it is 5000 transactions behind, and has blocked vacuum for at least 60 min");
    server.holders[OUTLOOK_SLOT].xid++;
    assert_int_equal(measure(&server, 60), 0);
}

static void
the_time_left_follows_from_the_backlog_of_the_archive(void **state)
{
    struct outlook_server server = {
        .is_primary = true, .unarchived.bytes = 1000 * MB, .unarchived_s = 3600};

    (void)state;
    assert_int_equal(measure(&server, 1), 0);
    assert_int_equal(measure(&server, 29), 0);
    assert_int_equal(measure(&server, 1), 1);
    assert_says("1000 MB of changes (WAL) have not been copied to the backup storage yet; the "
                "oldest file has waited for 60 min; at this rate, the disk will be full in 10 h");
}

static void
few_inodes_are_warned_of_at_once(void **state)
{
    (void)state;
    assert_false(fill(1, 0)); /* a file system without a limit */
    disk->room.total_inodes = 50000000;
    disk->room.free_inodes = 100000;
    assert_false(fill(1, 0));
    disk->room.total_inodes = 5000;
    disk->room.free_inodes = 500;
    assert_false(fill(1, 0));
    disk->room.free_inodes = 499;
    assert_true(fill(1, 0));
    assert_says("the data disk has only 499 of 5000 inodes free, and each new file needs one");
    assert_true(fill(1, 9100 * MB) && fill(5, 0));
    assert_says("the data disk is running out of space: 900 MB of 10000 MB is free; the data disk "
                "has only 499 of 5000 inodes free, and each new file needs one");
}

static void
a_slot_stays_named_while_its_server_is_stopped(void **state)
{
    struct outlook_server server = {.is_primary = true,
                                    .holders[OUTLOOK_SESSION] = {.age = 150000000},
                                    .slots = {{.name = "cdc", .bytes = 2000 * MB}},
                                    .n_slots = 1};

    (void)state;
    assert_int_equal(measure(&server, 1), 1);
    assert_int_equal(measure(&server, 30), 2);
    pg_forecast_outdate_server(&outlook, server.at_s + 600, true);
    assert_says("the replication slot cdc makes PostgreSQL keep 2000 MB of WAL (write-ahead log) "
                "on the disk (last measured 10 min ago)");
    pg_forecast_note_minute(&outlook);
    assert_int_equal(outlook.xid_age.minutes.n, 0);

    core.state.is_opened = true;
    core.state.holder = core.durable.id + 1;
    json_t *list = drift_json();

    assert_int_equal(json_array_size(list), 0);
    json_decref(list);

    server.holders[OUTLOOK_SESSION].age = 0;
    assert_int_equal(measure(&server, 700), 1);
    assert_says("the replication slot cdc makes PostgreSQL keep 2000 MB of WAL (write-ahead log) "
                "on the disk");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_burst_amid_slow_growth_is_no_warning, empty_disk),
        cmocka_unit_test_setup(steady_growth_is_announced_until_space_is_freed, empty_disk),
        cmocka_unit_test_setup(a_nightly_load_is_announced_days_ahead, empty_disk),
        cmocka_unit_test_setup(a_disk_that_stays_low_has_no_made_up_time, empty_disk),
        cmocka_unit_test_setup(a_slot_is_blamed_after_an_hour_without_progress, empty_disk),
        cmocka_unit_test_setup(the_time_left_follows_from_the_backlog_of_the_archive, empty_disk),
        cmocka_unit_test_setup(a_slot_stays_named_while_its_server_is_stopped, empty_disk),
        cmocka_unit_test_setup(few_inodes_are_warned_of_at_once, empty_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
