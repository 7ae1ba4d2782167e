/*
 * Goal:   the audit is bounded, survives a loss of power, and no source displaces another.
 * Method: a trail on the disk in memory, which the test touches only while the trail is closed.
 */
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/audit/trail.h"
#include "tests/lib/fs_mem.h"

#define PATIENCE_S 600

/* One run of an agent. Returns the records that it began with. */
static json_t *
live(struct fs_mem *disk, enum audit_source source, unsigned n_records)
{
    size_t n_damaged;
    struct audit_trail *trail = audit_trail_open(fs_mem_fs(disk), "/s", &n_damaged);
    char *text = audit_trail_page(trail, "::1", 0);
    json_t *page = json_loads(text, 0, NULL);
    json_t *records = json_incref(json_object_get(page, "records"));

    for (unsigned i = 0; i < n_records; i++) {
        audit_trail_add(trail, source, &(struct audit_record){.kind = "fence", .who = "agent"});
    }
    audit_trail_close(trail, PATIENCE_S);
    free(text);
    json_decref(page);
    assert_non_null(records);
    return records;
}

static json_int_t
number_at(const json_t *records, size_t i)
{
    return json_integer_value(json_object_get(json_array_get(records, i), "number"));
}

static void
a_flood_displaces_only_its_own_records(void **state)
{
    struct fs_mem *disk = fs_mem_new(1);
    size_t len = 0;

    (void)state;
    json_decref(live(disk, AUDIT_BREAKGLASS, 1));
    for (int i = 0; i < 10; i++) {
        json_decref(live(disk, AUDIT_OPERATOR, 700));
        fs_mem_restart(disk, FS_MEM_LOSE_ALL);
    }
    json_t *records = live(disk, AUDIT_AGENT, 0);
    assert_int_equal(json_array_size(records), 1 + AUDIT_KEPT_MANY);
    assert_int_equal(number_at(records, 0), 1);
    assert_int_equal(number_at(records, 1), 7002 - AUDIT_KEPT_MANY);
    assert_int_equal(number_at(records, AUDIT_KEPT_MANY), 7001);
    assert_non_null(fs_mem_bytes(disk, "/s/audit-operator.jsonl", &len));
    assert_true(len <= 2 * AUDIT_KEPT_MANY * 80);
    json_decref(records);
    fs_mem_free(disk);
}

static void
a_loss_of_power_costs_no_record_that_was_synced(void **state)
{
    (void)state;
    for (unsigned k = 0; k < 16 * FS_MEM_LOSS_COUNT; k++) {
        struct fs_mem *disk = fs_mem_new(k);

        json_decref(live(disk, AUDIT_AGENT, 3));
        fs_mem_power_off_at(disk, 1 + k / FS_MEM_LOSS_COUNT);
        json_decref(live(disk, AUDIT_AGENT, 20));
        fs_mem_restart(disk, (enum fs_mem_loss)(k % FS_MEM_LOSS_COUNT));
        json_t *before = live(disk, AUDIT_AGENT, 1);
        json_t *after = live(disk, AUDIT_AGENT, 0);
        assert_int_equal(number_at(after, 2), 3);
        assert_int_equal(json_array_size(after), json_array_size(before) + 1);
        json_decref(before);
        json_decref(after);
        fs_mem_free(disk);
    }
}

static void
the_longest_record_fits_a_line(void **state)
{
    struct audit_record r = {
        .number = 1ULL << 52, .answers = 1ULL << 52, .kind = "request", .who = "breakglass"};

    (void)state;
    for (const char *c = "\"\n\xff"; *c != 0; c++) {
        memset(r.key, *c, sizeof r.key - 1);
        memset(r.certificate, *c, sizeof r.certificate - 1);
        memset(r.address, *c, sizeof r.address - 1);
        memset(r.what, *c, sizeof r.what - 1);
        memset(r.outcome, *c, sizeof r.outcome - 1);
        char *line = audit_record_encode(&r);
        assert_int_equal(audit_record_number(line, strlen(line)), r.number);
        free(line);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_displaces_only_its_own_records),
        cmocka_unit_test(a_loss_of_power_costs_no_record_that_was_synced),
        cmocka_unit_test(the_longest_record_fits_a_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
