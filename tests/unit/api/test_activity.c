/*
 * Goal:   the activity stays readable and bounded, whatever the server reports.
 * Method: rows as the server sends them, and as many sessions as a large server can have.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/activity/activity_sessions.h"
#include "agent/api/activity/api_activity.h"
#include "agent/api/api_json.h"
#include "agent/net/http/http.h"
#include "agent/postgres/activity/activity_rows.h"
#include "base/password_text.h"
#include "base/require.h"

#define N_SESSIONS 6000
#define N_SERVERS 3
#define UNKNOWN "\xef\xbf\xbd"

static void
check_statement(const char *encoding, const char *sent, const char *expected)
{
    json_t *rows = json_array();
    char line[4096];

    (void)snprintf(line, sizeof line, "%s\t%s\n", encoding, sent);
    activity_rows_add_lines(rows, "@ $query", line);
    assert_int_equal(json_array_size(rows), 1);
    assert_string_equal(get_text(json_array_get(rows, 0), "query"), expected);
    json_decref(rows);
}

static void
a_statement_of_any_encoding_becomes_utf8(void **state)
{
    static const char *const CASES[][3] = {
        {"UTF8", "gr\xc3\xbcn", "grün"},
        {"LATIN1", "gr\xfcn", "grün"},
        {"LATIN9", "\xa4", "€"},
        {"WIN1252", "\x80 \x81 x", "€ " UNKNOWN " x"},
        {"ISO_8859_5", "\xd4\xd0", "да"},
        {"KOI8R", "\xc4\xc1", "да"},
        {"EUC_JP", "\xc6\xfc \xc6", "日 " UNKNOWN},
        {"SQL_ASCII", "gr\xc3\xbcn gr\xfcn", "grün gr" UNKNOWN "n"},
        {"UTF8", "x\xe2\x82", "x" UNKNOWN UNKNOWN},
        {"", "\xff\xed\xa0\x80", UNKNOWN UNKNOWN UNKNOWN UNKNOWN},
        {"LATIN1", "\xfc PASSWORD 'x'", "ü PASSWORD " PASSWORD_TEXT_HIDDEN},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(CASES); i++) {
        check_statement(CASES[i][0], CASES[i][1], CASES[i][2]);
    }
}

static void
a_long_statement_is_cut_between_characters(void **state)
{
    char sent[2000] = "x";
    char expected[1300] = "x";
    char *end = expected + 1;

    (void)state;
    memset(sent + 1, 0xfc, sizeof sent - 2);
    for (int i = 0; i < 600; i++) {
        end = stpcpy(end, "ü");
    }
    (void)stpcpy(end, "...");
    check_statement("LATIN1", sent, expected);
}

/* Half of the sessions wait for the first one. The last one has its own database. JSON needs six
 * bytes for each character of their statements. */
static json_t *
measure_many_sessions(void)
{
    json_t *measured = json_pack("{s:[{}], s:[{s:s}], s:[], s:[], s:[], s:[]}",
                                 "settings",
                                 "limits",
                                 "kind",
                                 "server",
                                 "sessions",
                                 "statements",
                                 "tables",
                                 "unread");
    char query[1200] = "";

    memset(query, 1, sizeof query - 1);
    for (int pid = 1; pid <= N_SESSIONS; pid++) {
        const bool is_waiting = pid > 1 && pid <= N_SESSIONS / 2;
        json_t *session = json_object();

        put_int(session, "pid", pid);
        put_int(session, "transaction_s", 60);
        put_text(session, "type", "client backend");
        put_text(session, "database", pid == N_SESSIONS ? "blog" : "shop");
        put_id(session, "application", (uint64_t)pid);
        put_text(session, "wait_type", is_waiting ? "Lock" : "Client");
        put_text(session, "blockers", is_waiting ? "1" : "");
        put_text(session, "query", query);
        (void)json_array_append_new(json_object_get(measured, "sessions"), session);
    }
    return measured;
}

static void
check_shortened(const json_t *parent, const char *key, size_t n_all)
{
    const size_t n_listed = json_array_size(json_object_get(parent, key));

    assert_true(n_listed >= 5);
    assert_int_equal(n_listed + (size_t)activity_number(json_object_get(parent, "omitted"), key),
                     n_all);
}

static void
thousands_of_sessions_give_a_bounded_answer_that_counts_them_all(void **state)
{
    json_t *measured = measure_many_sessions();
    json_t *server = api_activity_json(measured, "n1", "10.0.0.1", "");
    const json_t *queue = json_array_get(json_object_get(server, "queues"), 0);
    const json_t *limit = json_array_get(json_object_get(server, "connections"), 0);

    (void)state;
    assert_true(json_dumpb(server, NULL, 0, JSON_COMPACT) < HTTP_ANSWER_MAX / N_SERVERS);
    check_shortened(server, "running", N_SESSIONS / 2 + 1);
    check_shortened(queue, "sessions", N_SESSIONS / 2);
    check_shortened(limit, "holders", N_SESSIONS);
    assert_int_equal(activity_number(limit, "used"), N_SESSIONS);
    assert_non_null(strstr(get_text(queue, "command"), "pid = 1 "));
    json_decref(server);
    json_decref(measured);
}

static void
a_named_application_is_not_crowded_out_by_the_others(void **state)
{
    json_t *measured = measure_many_sessions();
    json_t *server = api_activity_json(measured, "n1", "10.0.0.1", "blog");
    const json_t *running = json_object_get(server, "running");

    (void)state;
    assert_int_equal(json_array_size(running), 1);
    assert_int_equal(activity_number(json_array_get(running, 0), "pid"), N_SESSIONS);
    assert_int_equal(json_array_size(json_object_get(server, "queues")), 0);
    assert_null(json_object_get(server, "omitted"));
    json_decref(server);
    json_decref(measured);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_statement_of_any_encoding_becomes_utf8),
        cmocka_unit_test(a_long_statement_is_cut_between_characters),
        cmocka_unit_test(thousands_of_sessions_give_a_bounded_answer_that_counts_them_all),
        cmocka_unit_test(a_named_application_is_not_crowded_out_by_the_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
