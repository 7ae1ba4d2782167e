/*
 * Goal:   times, spans and sizes are read as people type them, or are refused with the cause; and
 *         a dump is divided where the server would divide it.
 * Method: tables. The clock stands at 2027-07-01 10:00 UTC, in Madrid.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/config/spelling.h"
#include "base/system/timestamp.h"
#include "base/units.h"
#include "tools/hactl/app/script.h"
#include "tools/hactl/common/typed_time.h"

#define NOW_S 1814436000

static void
a_time_is_read_in_its_zone(void **unused)
{
    static const struct {
        const char *text;
        enum typed_side side;
        const char *wanted; /* or a part of the refusal */
    } ROWS[] = {
        {"2027-01-31T14:29:59+01:00", TYPED_PAST, "2027-01-31T14:29:59+01:00"},
        {" 2027-01-31 14:29:59.1234567-0330\r", TYPED_PAST, "2027-01-31T14:29:59.123456-03:30"},
        {"2027-01-31 14:29", TYPED_PAST, "2027-01-31T14:29:00+01:00"},
        {"2027-6-1 9:05 America/New_York", TYPED_PAST, "2027-06-01T09:05:00-04:00"},
        {"2027-06-01 09:05:00,5 cest", TYPED_PAST, "2027-06-01T09:05:00.5+02:00"},
        {"2027-06-01 09:05 UTC+2", TYPED_PAST, "2027-06-01T09:05:00+02:00"},
        {"11:59", TYPED_PAST, "2027-07-01T11:59:00+02:00"},
        {"11:59Z", TYPED_PAST, "2027-06-30T11:59:00+00:00"},
        {"11:59", TYPED_FUTURE, "2027-07-02T11:59:00+02:00"},
        {"Yesterday at 9:00", TYPED_PAST, "2027-06-30T09:00:00+02:00"},
        {"today 13:00", TYPED_PAST, "2027-07-01T13:00:00+02:00"},
        {"tomorrow 23:00", TYPED_FUTURE, "2027-07-02T23:00:00+02:00"},
        {"10 minutes ago", TYPED_PAST, "2027-07-01T11:50:00+02:00"},
        {"-1h30m", TYPED_PAST, "2027-07-01T10:30:00+02:00"},
        {"in 2 days", TYPED_FUTURE, "2027-07-03T12:00:01+02:00"},
        {"2026-10-25 02:30", TYPED_PAST, "T02:30:00+02:00 or the later 2026-10-25T02:30:00+01:00"},
        {"2026-10-25 02:30 CET", TYPED_PAST, "2026-10-25T02:30:00+01:00"},
        {"2027-03-28 02:30", TYPED_PAST, "that time does not exist"},
        {"14:30 Europe/Madird", TYPED_PAST, "not a known time zone"},
        {"2:30 pm", TYPED_PAST, "24-hour"},
        {"14:30 IST", TYPED_PAST, "not a known time zone"},
        {"2027-02-30 10:00", TYPED_PAST, "not a valid time"},
        {"2027-01-31", TYPED_PAST, "not a valid time"},
        {"10 minutes", TYPED_PAST, "not a valid time"},
        {"", TYPED_PAST, "not a valid time"},
    };

    (void)unused;
    assert_int_equal(setenv("TZ", "Europe/Madrid", 1), 0);
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct typed_time read;
        struct err err = {0};
        int64_t at_s = 0;

        if (typed_time_read(ROWS[i].text, ROWS[i].side, NOW_S, &read, &err) == HA_OK) {
            assert_string_equal(read.exact, ROWS[i].wanted);
            assert_int_equal(timestamp_parse(read.exact, &at_s), TIMESTAMP_ZONED);
            assert_int_equal(at_s, read.at_s);
        } else if (strstr(err.text, ROWS[i].wanted) == NULL) {
            fail_msg("%s: %s", ROWS[i].text, err.text);
        }
    }
}

static void
the_local_zone_comes_first_and_the_distance_is_shown(void **unused)
{
    /* TZ, HACTL_TZ, the text; then the moment and its distance, or a part of the refusal */
    static const char *const ROWS[][5] = {
        {"Asia/Manila", "", "17:00 PST", "2027-07-01T17:00:00+08:00", "1 hour ago"},
        {"Europe/Madrid",
         "",
         "1:58:30 PST",
         "2027-07-01T01:58:30-08:00",
         "1 minute 30 seconds ago"},
        {"Asia/Kolkata", "", "15:29:59 ist", "2027-07-01T15:29:59+05:30", "1 second ago"},
        {"Europe/Dublin", "", "8:55 IST", "2027-07-01T08:55:00+01:00", "2 hours 5 minutes ago"},
        {"Asia/Shanghai", "", "today 20:00 CST", "2027-07-01T20:00:00+08:00", "2 hours from now"},
        {"America/Chicago", "", "4:00 CST", "2027-07-01T04:00:00-06:00", "0 seconds ago"},
        {"America/Havana", "", "5:00 CDT", "2027-07-01T05:00:00-04:00", "1 hour ago"},
        {"America/Chicago", "", "2026-11-01 1:30 CDT", "2026-11-01T01:30:00-05:00", "242 days 3"},
        {"America/Chicago", "", "2026-11-01 1:30 CST", "2026-11-01T01:30:00-06:00", "242 days 2"},
        {"Etc/UTC", "", "11:00", "2027-06-30T11:00:00+00:00", "23 hours ago"},
        {"Etc/UTC", "Europe/Madrid", "11:00", "2027-07-01T11:00:00+02:00", "1 hour ago"},
        {"", "Japan", "18:00", "2027-07-01T18:00:00+09:00", "1 hour ago"},
        {"Etc/UTC", "Asia/Manila", "17:00 PST", "2027-07-01T17:00:00+08:00", "1 hour ago"},
        {"UTC", "Europe/Madrid", "9:00", "2027-07-01T09:00:00+00:00", "1 hour ago"},
        {"UTC", "", "today 10:00:00.5", "2027-07-01T10:00:00.5+00:00", "0 seconds ago"},
        {"Etc/UTC", "Europe/Madird", "11:00", "HACTL_TZ=Europe/Madird", NULL},
        {"Etc/UTC", "leapseconds", "11:00", "HACTL_TZ=leapseconds", NULL},
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct typed_time read;
        struct err err = {0};

        assert_int_equal(setenv("TZ", ROWS[i][0], 1) + setenv("HACTL_TZ", ROWS[i][1], 1), 0);
        if (typed_time_read(ROWS[i][2], TYPED_PAST, NOW_S, &read, &err) == HA_OK) {
            assert_string_equal(read.exact, ROWS[i][3]);
            assert_memory_equal(read.distance, ROWS[i][4], strlen(ROWS[i][4]));
        } else if (strstr(err.text, ROWS[i][3]) == NULL) {
            fail_msg("%s: %s", ROWS[i][2], err.text);
        }
    }
    assert_int_equal(unsetenv("HACTL_TZ"), 0);
}

static void
a_span_or_size_is_stored_as_earlier_releases_read_it(void **unused)
{
    static const char *const ROWS[][3] = {
        {"HA_MAX_LAG", "4g", "4GB"},
        {"HA_MAX_LAG", "1.5 GiB", "1536MB"},
        {"HA_MAX_LAG", "1024MB", "1024MB"},
        {"HA_BACKUP_EVERY", "1w", "7d"},
        {"HA_BACKUP_EVERY", "1 hour 30 minutes", "90min"},
        {"HA_BACKUP_KEEP", "2 weeks", "14d"},
        {"HA_BACKUP_KEEP", "2", "2"},
        {"HA_WAIT_MS", "10s", "10000"},
    };
    static const char *const WRONG[][2] = {{"", ""},
                                           {"1,5GB", "30"},
                                           {"1.000MB", "1M"},
                                           {"-1", "1m1h"},
                                           {"1GB1MB", "1.5s"},
                                           {"1.5", "5ms"},
                                           {"18446744073709551617", "9999999999999w"}};
    uint64_t value;

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        assert_string_equal(spelling_canonical(ROWS[i][0], ROWS[i][1]), ROWS[i][2]);
    }
    for (size_t i = 0; i < HA_COUNT_OF(WRONG); i++) {
        assert_false(units_parse(UNITS_BYTES, WRONG[i][0], &value));
        assert_false(units_parse(UNITS_SECONDS, WRONG[i][1], &value));
    }
}

/* Each is whole, and none of its beginnings is. */
static void
a_dump_is_divided_only_between_statements(void **unused)
{
    static const char *const STATEMENTS[] = {
        "SELECT ';''', \";\"\"\", E'\\';', '\\', a$b$, $1;",
        "SELECT $_$ $$; $_ $_$, $$$ ;$$ /* ; /* */ ; */ -- ;\n;",
        "CREATE RULE r AS ON DELETE TO t DO (NOTIFY a; NOTIFY b);",
        "CREATE FUNCTION begin() BEGIN ATOMIC SELECT begin, CASE WHEN a THEN 1 END; SELECT 1; END;",
        "CREATE FUNCTION f() BEGIN ATOMIC\nEND;",
        "SELECT begin atomic;",
        "COPY t FROM stdin;\n\\\\.\n1\t\\.\n\\.\n",
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(STATEMENTS); i++) {
        char *text = strdup(STATEMENTS[i]);

        for (size_t n = 1; n <= strlen(text); n++) {
            struct script s = {.file = fmemopen(text, n, "r")};
            enum script_item item = script_next(&s);

            while (text[1] == 'O' && (item == SCRIPT_STATEMENT || item == SCRIPT_ROWS)) {
                item = script_next_rows(&s);
            }
            assert_int_equal(item == SCRIPT_BROKEN, n < strlen(text));
            assert_int_equal(script_next(&s), SCRIPT_END);
            (void)fclose(s.file);
            free(s.text);
        }
        free(text);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_time_is_read_in_its_zone),
        cmocka_unit_test(the_local_zone_comes_first_and_the_distance_is_shown),
        cmocka_unit_test(a_span_or_size_is_stored_as_earlier_releases_read_it),
        cmocka_unit_test(a_dump_is_divided_only_between_statements),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
