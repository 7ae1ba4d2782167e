/*
 * Goal:   a record of PostgreSQL's log has its real severity, whatever a client has put into it.
 * Method: tables of lines as PostgreSQL 15 writes them, with hostile names and messages.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/postgres/log/pg_record.h"
#include "base/require.h"

#define USUAL "2026-12-25 18:00:00.123 UTC [77] "
#define CSV_HEAD                                                                                   \
    "2026-12-25 18:00:00.123 UTC,\"a,\"\",PANIC\",\"db\",77,\"[local]\",1.4d,1,\"DO\",t,3/2,0,"

static void
no_client_makes_a_line_less_grave(void **state)
{
    static const struct {
        const char *line;
        enum pg_severity severity;
        bool has_own_prefix;
    } ROWS[] = {
        {USUAL "LOG:  noise FATAL:  x", PG_SEVERITY_LOG, false},
        {USUAL "DEBUG:  a: b", PG_SEVERITY_DEBUG, false},
        {USUAL "STATEMENT:  SELECT 'PANIC:  '", PG_SEVERITY_CONTINUED, false},
        {"\tFATAL:  a further line", PG_SEVERITY_CONTINUED, true},
        {"WARNING:  no prefix, ERROR:  x", PG_SEVERITY_WARNING, false},
        {USUAL "PANIC:  x", PG_SEVERITY_FATAL, false},
        /* log_line_prefix = '%m [%p] %q%u@%d ', and users who are named as severities. */
        {USUAL "LOG:  @db FATAL:  password authentication failed", PG_SEVERITY_FATAL, true},
        {USUAL "HINT:  @db LOG:  AUDIT: x", PG_SEVERITY_LOG, true},
        {USUAL "DEBUG:  @db LOG:  AUDIT: x", PG_SEVERITY_LOG, false},
        {"cp: cannot stat:  x", PG_SEVERITY_NONE, false},
        {":  ", PG_SEVERITY_NONE, false},
        {"", PG_SEVERITY_NONE, false},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        if (pg_record_severity(ROWS[i].line, ROWS[i].has_own_prefix) != ROWS[i].severity) {
            fail_msg("%s", ROWS[i].line);
        }
    }
}

static void
a_structured_record_is_summed_up_as_a_plain_line(void **state)
{
    static const struct {
        enum pg_form form;
        const char *record;
        const char *summary;
    } ROWS[] = {
        {PG_FORM_CSV, CSV_HEAD "ERROR,22012,\"a \"\"b\"\",\nc\",,", "ERROR:  a \"b\", c"},
        {PG_FORM_CSV, CSV_HEAD "LOG,00000,\"cut", "LOG:  cut"},
        {PG_FORM_CSV, "too,few", "too,few"},
        {PG_FORM_CSV, "\t,,,,,,,,,,,FATAL,,x", "\t,,,,,,,,,,,FATAL,,x"},
        {PG_FORM_JSON,
         "{\"user\":\"\\\"error_severity\\\":\\\"DEBUG\",\"error_severity\":\"FATAL\","
         "\"message\":\"a \\\"b\\\" \\\\\",\"detail\":\"x\"}",
         "FATAL:  a \"b\" \\"},
        {PG_FORM_JSON, "{\"error_severity\":\"LOG\"}", "LOG:  "},
    };
    char summary[64];

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        pg_record_summary(ROWS[i].form, ROWS[i].record, summary, sizeof summary);
        assert_string_equal(summary, ROWS[i].summary);
    }
}

static void
a_refused_wal_receiver_is_told_from_other_failures(void **state)
{
#define CONNECT "could not connect to the primary server: "
#define AT "connection to server at \"10.0.0.1\", port 5432 failed: "
#define START "could not start WAL streaming: ERROR:  "
    static const char *const ROWS[][2] = {
        {CONNECT AT "FATAL:  too many", "too many"},
        {CONNECT AT "Connection refused", "Connection refused"},
        {CONNECT "FATAL:  as 13 says it", "as 13 says it"},
        {"streaming replication receiver \"n2\" " CONNECT AT "as 18", "as 18"},
        {START "replication slot \"x\" is active", "replication slot \"x\" is active"},
        {START "requested starting point 0/0 is not in this server's history", NULL},
        {"", NULL},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const char *reason = pg_record_stream_refusal(ROWS[i][0]);

        assert_string_equal(reason == NULL ? "none" : reason,
                            ROWS[i][1] == NULL ? "none" : ROWS[i][1]);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_client_makes_a_line_less_grave),
        cmocka_unit_test(a_refused_wal_receiver_is_told_from_other_failures),
        cmocka_unit_test(a_structured_record_is_summed_up_as_a_plain_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
