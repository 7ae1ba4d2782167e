/*
 * Goal:   a restore starts from a backup that leads to its target, and no hole is overlooked.
 * Method: an archive of the timelines 1, 2 and 5, in which timeline 1 went on after its fork.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tools/habackup/catalog/catalog.h"
#include "tools/habackup/catalog/databases.h"
#include "tools/habackup/health/damage.h"

#define BACKUP(label, segment, start, stop, at)                                                    \
    "{\"label\":\"" label "\",\"type\":\"full\",\"database\":{\"id\":1},\"archive\":{\"start\":"   \
    "\"" segment "\"},\"lsn\":{\"start\":\"" start "\",\"stop\":\"" stop "\"},\"timestamp\":{"     \
    "\"start\":1,\"stop\":" at "}}"

/* clang-format off */
static const char INFO[] =
    "[{\"name\":\"c1\",\"status\":{\"code\":0},\"db\":[{\"system-id\":18446744073709551615}],"
    "\"archive\":[{\"id\":\"15-1\",\"database\":{\"id\":1}}],\"backup\":["
    BACKUP("first", "0000000100000000000000FE", "0/FE000028", "0/FE000100", "100") ","
    BACKUP("lost", "000000010000000100000001", "1/1000028", "1/1000100", "200") ","
    BACKUP("last", "000000050000000100000003", "1/3000028", "1/3000100", "300") "]}]";
/* clang-format on */

static const char HISTORY[] = "1\t1/500\tno reason\n\n2\t1/2000000\tno reason\n";
static const char *const NEEDED[] = {"0000000100000000000000FE",
                                     "0000000100000000000000FF",
                                     "000000020000000100000000",
                                     "000000020000000100000001",
                                     "000000050000000100000002",
                                     "000000050000000100000003"};
static struct catalog c;

/* In the place of the segment `lacking` there are only files that look like it. */
static void
load(size_t lacking)
{
    char paths[2048] = "00000005.history\nd/000000010000000100000000-a.zst\n"
                       "d/000000010000000100000001-a.zst\n";
    struct err err = {0};

    catalog_free(&c);
    for (size_t i = 0; i < HA_COUNT_OF(NEEDED); i++) {
        const size_t len = strlen(paths);

        (void)snprintf(paths + len,
                       sizeof paths - len,
                       "d/%s.partial-a.zst\nd/%s-a.zst%s\n",
                       NEEDED[i],
                       NEEDED[i],
                       i == lacking ? ".pgbackrest.tmp" : "");
    }
    assert_int_equal(catalog_read_backups(&c, INFO, "", &err), HA_OK);
    assert_int_equal(c.n_backups, 3);
    catalog_read_segments(&c, &c.backups[2], paths);
    assert_int_equal(c.newest_timeline, 5);
    assert_int_equal(catalog_read_history(&c, 5, HISTORY, &err), HA_OK);
}

static void
every_missing_segment_is_named(void **state)
{
    (void)state;
    for (size_t i = 0; i <= HA_COUNT_OF(NEEDED); i++) {
        load(i);
        const struct catalog_walk walk = catalog_walk(&c, &c.backups[0], 0x104000000);

        assert_int_equal(walk.n_segments, i);
        assert_int_equal(walk.has_hole, i < HA_COUNT_OF(NEEDED));
        assert_true(!walk.has_hole || strcmp(walk.missing, NEEDED[i]) == 0);
    }
    catalog_free(&c);
}

static void
a_backup_beyond_a_fork_or_the_target_is_never_chosen(void **state)
{
    (void)state;
    load(SIZE_MAX);
    assert_string_equal(catalog_choose(&c, CATALOG_LATEST)->label, "last");
    assert_string_equal(catalog_choose(&c, (struct catalog_target){300, UINT64_MAX, false})->label,
                        "first");
    assert_string_equal(catalog_choose(&c, (struct catalog_target){999, 0x1030000FF, false})->label,
                        "first");
    assert_null(catalog_choose(&c, (struct catalog_target){100, UINT64_MAX, false}));
    catalog_free(&c);
}

/* It decides the major version and the archive: before an upgrade, these are others. */
static void
the_newest_backup_before_a_target_is_found_by_time_and_by_lsn(void **state)
{
    (void)state;
    load(SIZE_MAX);
    assert_ptr_equal(catalog_before(&c, CATALOG_LATEST), &c.backups[2]);
    assert_ptr_equal(catalog_before(&c, (struct catalog_target){300, UINT64_MAX, false}),
                     &c.backups[1]);
    assert_ptr_equal(catalog_before(&c, (struct catalog_target){999, 0xFF000000, false}),
                     &c.backups[0]);
    assert_null(catalog_before(&c, (struct catalog_target){999, 1, false}));
    catalog_free(&c);
}

static void
descent_is_followed_through_a_major_upgrade(void **state)
{
    static const char ALL[] =
        "[{\"name\":\"grandchild\",\"db\":[{\"system-id\":7}]},"
        "{\"name\":\"stranger\",\"db\":[{\"system-id\":18446744073709551614}]},"
        "{\"name\":\"child\",\"db\":[{\"system-id\":18446744073709551615},{\"system-id\":7}]},"
        "{\"name\":\"own\",\"db\":[{\"system-id\":18446744073709551615}]}]";
    struct catalog_name *names = NULL;

    (void)state;
    assert_int_equal(catalog_relatives(ALL, "own", &names), 2);
    assert_string_equal(names[0].text, "child");
    assert_string_equal(names[1].text, "grandchild");
    free(names);
    assert_int_equal(catalog_relatives("\"system-id\":", "own", &names), 0);
    free(names);
}

static void
a_manifest_gives_the_sizes_of_databases_in_all_tablespaces(void **state)
{
    static const char *const LINES[] = {
        "a=b={\"db-id\":9}={\"db-id\":20,\"db-last-system-id\":1}\n",
        "dropped={\"db-id\":21}\n",
        "small={\"db-id\":22}\n",
        "template1={\"db-id\":1}\n",
        "pg_data/base/1/PG_VERSION={\"size\":3}\n",
        "pg_data/base/20/PG_VERSION={\"repo-size\":12,\"size\":3}\n",
        "pg_data/base/22/PG_VERSION={\"size\":3}\n",
        "pg_data/base/22={}\n",
        "pg_tblspc/22/PG_17_202406281/20/5={\"size\":8192}\n"};
    struct databases d = {0};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(LINES); i++) {
        databases_take_line(&d, LINES[i]);
    }
    databases_sort(&d);
    assert_int_equal(d.n, 2);
    assert_string_equal(d.at[1].name, "a=b={\"db-id\":9}");
    databases_choose(&d, 0, 1);
    assert_int_equal(databases_left_out_bytes(&d), 8195);
    databases_free(&d);
}

static void
a_manifest_gives_the_damaged_pages_of_the_restored_databases(void **state)
{
    static const char *const LINES[] = {
        "pg_data/base/20/1={\"checksum-page\":true,\"size\":8192}\n",
        "pg_data/base/20/2_fsm={\"checksum-page\":false,\"checksum-page-error\":[[3,5],9]}\n",
        "pg_data/base/20/3={\"checksum-page\":false,\"checksum-page-error\":[\n",
        "pg_tblspc/9/PG_17_202406281/21/5.1={\"checksum-page\":false,\"size\":7}\n"};
    struct database both[] = {{.oid = 20}, {.oid = 21}};
    const struct databases databases = {both, HA_COUNT_OF(both)};
    static const struct {
        bool leaves_out[2];
        const char *warning;
    } ROWS[] = {
        {{false, false}, ", WITH DAMAGED PAGES: page 3 of base/20/2_fsm and 4 more,"},
        {{true, false}, ", WITH DAMAGED PAGES: a page of pg_tblspc/9/PG_17_202406281/21/5.1,"},
        {{true, true}, ""},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct damage damage = {.skipped = &databases};
        char warning[DAMAGE_WARNING_MAX];

        both[0].is_left_out = ROWS[i].leaves_out[0];
        both[1].is_left_out = ROWS[i].leaves_out[1];
        for (size_t k = 0; k < HA_COUNT_OF(LINES); k++) {
            damage_take_line(&damage, LINES[k]);
        }
        damage_write_warning(&damage, warning);
        assert_string_equal(warning, ROWS[i].warning);
    }
}

/* After a major upgrade, the two parts have different numbers for the same archive. */
static void
the_encrypted_part_continues_the_last_archive_of_the_plain_part(void **state)
{
    /* clang-format off */
    static const char ENCRYPTED[] =
        "[{\"name\":\"c1\",\"cipher\":\"aes-256-cbc\",\"db\":[{\"version\":\"15\"}],"
        "\"archive\":[{\"id\":\"15-1\",\"database\":{\"id\":1}}],\"backup\":["
        BACKUP("new", "000000050000000100000004", "1/4000028", "1/4000100", "400") "]}]";
    /* clang-format on */
    static struct catalog plain;
    struct err err = {0};

    (void)state;
    catalog_free(&c);
    assert_int_equal(catalog_read_backups(&c, ENCRYPTED, "", &err), HA_OK);
    assert_int_equal(catalog_read_backups(&plain, INFO, "", &err), HA_OK);
    memcpy(plain.backups[0].archive, "14-1", sizeof "14-1");
    memcpy(plain.backups[2].archive, "15-2", sizeof "15-2");
    catalog_add_plain_part(&c, &plain);
    catalog_free(&plain);
    assert_true(c.backups[3].is_encrypted && c.backups[2].is_in_plain_part);
    assert_string_equal(c.backups[3].archive, "15-2");
    catalog_read_segments(&c, &c.backups[3], "");
    assert_true(catalog_has_wal_in(&c, true) && catalog_has_wal_in(&c, false));
    catalog_read_segments(&c, &c.backups[0], "");
    assert_true(catalog_has_wal_in(&c, true) && !catalog_has_wal_in(&c, false));
}

static void
a_refusal_of_s3_has_its_cause_and_the_providers_code(void **state)
{
    static const struct {
        const char *request;
        const char *code;
        enum cause cause;
    } ROWS[] = {{"GET", "RequestTimeTooSkewed", CAUSE_CLOCK},
                {"PUT", "QuotaExceeded", CAUSE_FULL},
                {"PUT", "AccessDenied", CAUSE_NO_RIGHTS},
                {"DELETE", "AccessDenied", CAUSE_NO_DELETE},
                {"GET", "InvalidAccessKeyId", CAUSE_LOGIN},
                {"GET", "AccountProblem", CAUSE_HTTP}};
    struct err err = {0};
    char error[256];

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        (void)snprintf(error,
                       sizeof error,
                       "no valid repository:\nrepo2: [ProtocolError] HTTP request failed with 403 "
                       "(Forbidden):\n%s /b/archive/f\n<Error><Code>%s</Code></Error>",
                       ROWS[i].request,
                       ROWS[i].code);
        assert_int_equal(cause_of(error, false), ROWS[i].cause);
        assert_true(cause_explain(error, false, &err));
        assert_non_null(strstr(err.text, ROWS[i].code));
        assert_non_null(strstr(err.text, "REPO2"));
    }
}

#define WRITE "[064]: unable to write '/nas/backup/c1/it's.pgbackrest.tmp'"
#define INFO_FILE "[029]: unable to load info file '/nas/backup.info' or '/nas/backup.info.copy':\n"
#define OUTSIDE INFO_FILE "FormatError: key/value found outside of section at line 1: "

static void
only_a_short_write_or_a_lack_of_space_means_a_full_repository(void **state)
{
    static const struct {
        const char *error;
        enum cause cause;
    } ROWS[] = {{WRITE ": [28] No space left on device", CAUSE_FULL},
                {WRITE, CAUSE_FULL},
                {WRITE "\n[RETRY DETAIL OMITTED]: 'x'", CAUSE_FULL},
                {WRITE ": [2] No such file or directory", CAUSE_FULL},
                {WRITE ": libssh2 error [-31]: sftp error [4] failure", CAUSE_FULL},
                {WRITE ": [112] Host is down", CAUSE_OFF},
                {WRITE ": [107] Transport endpoint is not connected", CAUSE_OFF},
                {WRITE ": connection was lost", CAUSE_HUNG_UP},
                {WRITE ": [5] Input/output error", CAUSE_UNKNOWN},
                {WRITE ": [27] File too large", CAUSE_UNKNOWN},
                {WRITE ": [110] Connection timed out", CAUSE_UNKNOWN},
                {WRITE ": libssh2 error [-9]", CAUSE_UNKNOWN}};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        if (cause_of(ROWS[i].error, false) != ROWS[i].cause) {
            fail_msg("%s: %s", ROWS[i].error, cause_text(cause_of(ROWS[i].error, false)));
        }
    }
}

static void
a_missing_or_wrong_passphrase_is_known_in_every_version(void **state)
{
    (void)state;
    assert_int_equal(cause_of(OUTSIDE "Salted__x", false), CAUSE_NO_PASSPHRASE);
    assert_int_equal(cause_of(OUTSIDE "PGBR006_x", false), CAUSE_NO_PASSPHRASE);
    assert_int_equal(cause_of(OUTSIDE "<binary data>", false), CAUSE_NO_PASSPHRASE);
    assert_int_equal(cause_of(OUTSIDE "<binary data>", true), CAUSE_WRONG_PASSPHRASE);
    assert_int_equal(cause_of(OUTSIDE "a damaged line", false), CAUSE_UNKNOWN);
    assert_int_equal(cause_of(INFO_FILE "CryptoError: cipher passphrase does not match", true),
                     CAUSE_WRONG_PASSPHRASE);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(descent_is_followed_through_a_major_upgrade),
        cmocka_unit_test(a_manifest_gives_the_sizes_of_databases_in_all_tablespaces),
        cmocka_unit_test(a_manifest_gives_the_damaged_pages_of_the_restored_databases),
        cmocka_unit_test(the_encrypted_part_continues_the_last_archive_of_the_plain_part),
        cmocka_unit_test(a_refusal_of_s3_has_its_cause_and_the_providers_code),
        cmocka_unit_test(only_a_short_write_or_a_lack_of_space_means_a_full_repository),
        cmocka_unit_test(a_missing_or_wrong_passphrase_is_known_in_every_version),
        cmocka_unit_test(every_missing_segment_is_named),
        cmocka_unit_test(a_backup_beyond_a_fork_or_the_target_is_never_chosen),
        cmocka_unit_test(the_newest_backup_before_a_target_is_found_by_time_and_by_lsn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
