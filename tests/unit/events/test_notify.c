/*
 * Goal:   a URL is taken as people write it or refused without its token; a receiver gets few
 *         messages; and each fits its format whatever the findings say.
 * Method: the pure parts of agent/events/notify, on made-up findings and a made-up clock.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/events/notify/ledger.h"
#include "agent/events/notify/message.h"
#include "agent/events/notify/request.h"

#define T0_MS 1800000000000

static struct receivers all;

static void
the_format_follows_from_the_host_or_the_prefix(void **state)
{
    static const struct {
        const char *line;
        enum receiver_format format;
    } LINES[] = {
        {"https://hooks.slack.com/services/T/B/SECRET", FORMAT_SLACK},
        {"slack+https://chat.example.org/hooks/SECRET", FORMAT_SLACK},
        {"\"https://discord.com/api/webhooks/1/SECRET\"", FORMAT_DISCORD},
        {"https://notdiscord.com/api/webhooks/1/SECRET", FORMAT_JSON},
        {"https://prod-1.westus.logic.azure.com:443/workflows/x?sig=SECRET", FORMAT_TEAMS},
        {"https://api.telegram.org/bot1:SECRET/sendMessage?chat_id=-1", FORMAT_TELEGRAM},
        {"\thttps://me:SECRET@ntfy.sh/topic \r", FORMAT_NTFY},
        {"https://hc-ping.com/SECRET", FORMAT_HEARTBEAT},
        {"heartbeat+http://[fd00::1]:3001/api/push/SECRET?status=up", FORMAT_HEARTBEAT},
        {"smtps://me@a.org:SECRET@mail.a.org?from=db@a.org&to=x@a.org,y%2Bz@a.org", FORMAT_MAIL},
    };
    struct err err = {0};

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(LINES); i++) {
        assert_int_equal(receivers_parse(LINES[i].line, &all, &err), HA_OK);
        assert_int_equal(all.n, 1);
        assert_int_equal(all.at[0].format, LINES[i].format);
        assert_string_equal(all.at[0].mistake, "");
    }
    assert_string_equal(all.at[0].url, "smtps://me%40a.org:SECRET@mail.a.org");
    assert_string_equal(all.at[0].to, "x@a.org,y+z@a.org");
}

static void
a_bad_line_is_named_without_its_token_and_the_others_count(void **state)
{
    static const char *const LINES[] = {
        "SECRET",
        "hooks.slack.com/SECRET",
        "https:///SECRET",
        "file:///SECRET",
        "ntfy+ftp://a/SECRET",
        "slak+https://a/SECRET",
        "https://a/SECRET https://b/SECRET",
        "https://api.telegram.org/botSECRET/sendMessage?chat_id=%0A",
        "https://api.telegram.org/botSECRET/sendMessage?chat_id=%ff",
        "https://a:65536/SECRET",
        "telegram+https://a/botSECRET/sendMessage?chat_id",
        "https://me:SECRET@ntfy.sh/",
        "https://api.telegram.org/botSECRET/sendMessage",
        "smtp://me:SECRET@mail?to=a@b",
        "smtp://me:SEC/RET@mail?from=a@b&to=a@b",
        "smtp://me:SECRET@mail?from=a@b&to=a@b%0D%0ABcc:c@d",
        "smtp://me:SECRET@mail?from=a@b&to=a@b,",
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(LINES); i++) {
        struct err err = {0};
        char text[200];

        (void)snprintf(text, sizeof text, "# who\r\n%s\r\rhttps://a/1\nhttps://a/1\n", LINES[i]);
        assert_int_equal(receivers_parse(text, &all, &err), HA_EINVAL);
        assert_memory_equal(err.text, "line 2: ", 8);
        assert_null(strstr(err.text, "SEC"));
        assert_int_equal(all.n, 1);
    }
}

static void
a_url_that_0_4_0_accepted_is_used_and_its_mistake_is_named(void **state)
{
    static const char *const LINES[] = {
        "https://ntfy.sh/SEC#RET",
        "https://a/SECRET?x=1,https://b/SECRET",
        "https://a/SECRET,ntfy+https://b/SECRET",
        "ntfy+https://me:12/SECRET@host/topic",
        "smtp://me:SECRET@mail?from=a@b&to=a@b&subject=Hawser",
        "smtp://me:SECRET@mail?from=a@b&to=a@b&to=c@d",
        "smtp://me:SECRET@mail?from=a@b&to=a@b&cc=c@d",
        "smtp://me:SECRET@mail/587?from=a@b&to=a@b",
        "https://api.telegram.org/botSECRET/sendMessage?chat_id=1&chat_id=2",
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(LINES); i++) {
        struct err err = {0};

        assert_int_equal(receivers_parse(LINES[i], &all, &err), HA_OK);
        assert_int_equal(all.n, 1);
        assert_memory_equal(all.at[0].mistake, "line 1: ", 8);
        assert_null(strstr(all.at[0].mistake, "SEC"));
    }
}

static void
a_login_is_escaped_for_curl(void **state)
{
    struct err err = {0};

    (void)state;
    assert_int_equal(receivers_parse("ntfy+https://me:a@;%2F%z@host/topic\n"
                                     "smtp://me:a;b;AUTH=LOGIN@host/?from=a@b&to=a+c@b",
                                     &all,
                                     &err),
                     HA_OK);
    assert_string_equal(all.at[0].url, "https://me:a%40%3B%2F%z@host/topic");
    assert_string_equal(all.at[1].url, "smtp://me:a%3Bb;AUTH=LOGIN@host");
    assert_string_equal(all.at[1].to, "a+c@b");
}

static void
a_failure_quotes_the_answer_without_the_url(void **state)
{
    static const struct {
        enum receiver_format format;
        const char *lines[4];
        const char *fault; /* NULL = delivered */
    } ROWS[] = {
        {FORMAT_HEARTBEAT, {"OK", "0 200"}, NULL},
        {FORMAT_HEARTBEAT, {"OK (not found)", "0 200"}, "status 200: \"OK (not found)\""},
        {FORMAT_JSON, {"0 200", "0 500"}, "status 500: \"0 200\""},
        {FORMAT_JSON,
         {"<html>", "<pre>Cannot POST /in%2Fab-SECRET</pre>", "0 404"},
         ": \"Cannot POST /*/*-*\""},
        {FORMAT_NTFY, {"p@ss is wrong\xff", "0 401"}, ": \"*@* is wrong?\""},
        {FORMAT_MAIL,
         {"220 hello", "535 use an app password", "67 535"},
         "the login: \"535 use an app password\""},
        {FORMAT_JSON, {NULL}, "curl did not finish"},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        const struct receiver r = {.format = ROWS[i].format,
                                   .url = "https://me:p%40ss@host/in/ab-SECRET"};
        struct reply reply = {.receiver = &r};
        char fault[REPLY_FAULT_MAX];

        for (const char *const *line = ROWS[i].lines; *line != NULL; line++) {
            reply_take_line(&reply, *line);
        }
        assert_int_equal(reply_is_good(&reply, fault), ROWS[i].fault == NULL);
        if (ROWS[i].fault != NULL && strstr(fault, ROWS[i].fault) == NULL) {
            fail_msg("row %zu: %s", i, fault);
        }
    }
}

/* ---- the ledger ---- */

static json_t *findings;
static bool can_see = true;

static bool
could_see(const void *data, const json_t *finding)
{
    (void)data;
    (void)finding;
    return can_see;
}

static json_t *
begin(const char *id, const char *severity, int at_s, int tell_after_s)
{
    /* clang-format off */
    json_t *f = json_pack("{s:s,s:s,s:s,s:s,s:I,s:i}", "id", id, "code", id, "text", id,
        "severity", severity, "since_ms", (json_int_t)(T0_MS + at_s * 1000LL),
        "tell_after_s", tell_after_s);
    /* clang-format on */

    (void)json_array_append_new(findings, f);
    return f;
}

/* Runs second by second; the messages as "SECOND:BEGAN/LASTING/ENDED". */
static void
expect(struct ledger *ledger, int from_s, int to_s, const char *wanted)
{
    char seen[200] = "";

    for (int s = from_s; s < to_s; s++) {
        const struct ledger_look look = {findings, T0_MS + s * 1000LL, could_see, NULL, false};
        json_t *news = ledger_news(ledger, &look);

        if (news != NULL) {
            (void)snprintf(seen + strlen(seen),
                           sizeof seen - strlen(seen),
                           "%d:%zu/%zu/%zu ",
                           s,
                           json_array_size(json_object_get(news, "began")),
                           json_array_size(json_object_get(news, "lasting")),
                           json_array_size(json_object_get(news, "ended")));
            ledger_enter(ledger, news, look.now_ms);
        }
        json_decref(news);
    }
    assert_string_equal(seen, wanted);
}

static void
an_incident_is_told_once_daily_and_at_its_end(void **state)
{
    struct ledger ledger = {0};
    struct ledger other = {0};

    (void)state;
    findings = json_array();
    (void)begin("lost", "critical", 0, 30);
    (void)begin("lags", "warning", 0, 300);
    (void)begin("restart_pending", "warning", 0, 200000);
    (void)json_object_set_new(begin("muted", "critical", 0, 5), "muted_until", json_string("x"));
    (void)json_object_set_new(begin("planned", "note", 0, 200000), "is_planned", json_true());
    expect(&ledger, 0, 700, "30:2/0/0 ");
    json_t *said = ledger_json(&ledger);

    assert_true(ledger_take(&other, said));
    assert_false(ledger_take(&other, said));
    json_decref(said);
    expect(&other, 86400, 86500, "86430:0/1/0 ");
    can_see = false;
    (void)json_array_remove(findings, 0);
    expect(&other, 86500, 86700, "");
    can_see = true;
    expect(&other, 86700, 86710, "");
    (void)json_array_clear(findings);
    expect(&other, 86710, 87000, "86725:0/0/2 ");
    ledger_free(&ledger);
    ledger_free(&other);
    json_decref(findings);
}

static void
what_is_short_or_flaps_is_no_news(void **state)
{
    struct ledger ledger = {0};

    (void)state;
    findings = json_array();
    for (int s = 0; s < 400; s += 40) {
        (void)begin("short", "critical", s, 31);
        (void)begin("flaps", "warning", s, s == 0 ? 0 : 10);
        expect(&ledger, s, s + 30, s == 0 ? "0:1/0/0 " : "");
        (void)json_array_clear(findings);
        expect(&ledger, s + 30, s + 40, "");
    }
    ledger_free(&ledger);
    json_decref(findings);
}

static void
a_consequence_is_news_only_if_it_outlasts_its_cause(void **state)
{
    (void)state;
    for (int heals = 0; heals < 2; heals++) {
        struct ledger ledger = {0};

        findings = json_array();
        (void)begin("lost", "critical", 0, 30);
        json_t *gateway = begin("gateway", "problem", 0, 60);

        (void)json_object_set_new(gateway, "cause", json_string("lost"));
        expect(&ledger, 0, 100, "30:2/0/0 ");
        (void)json_object_set_new(begin("later", "problem", 100, 5), "cause", json_string("lost"));
        expect(&ledger, 100, 900, "");
        (void)json_array_remove(findings, 2);
        (void)json_array_remove(findings, 0);
        (void)json_object_del(gateway, "cause");
        (void)json_object_set_new(gateway, "uncovered_ms", json_integer(T0_MS + 900000));
        expect(&ledger, 900, 940, "");
        if (heals) {
            (void)json_array_clear(findings);
        }
        expect(&ledger, 940, 2000, heals ? "955:0/0/2 " : "960:1/0/1 ");
        ledger_free(&ledger);
        json_decref(findings);
    }
}

/* ---- messages ---- */

static void
a_message_keeps_its_limit_and_stays_text(void **state)
{
    char name[3000] = "@all <!here> ```\r\nBcc: x\n";

    (void)state;
    while (strlen(name) < sizeof name - 3) {
        memcpy(name + strlen(name), "\xc3\xa4", 3);
    }
    findings = json_array();
    for (int i = 0; i < 40; i++) {
        json_t *f = begin("code", "warning", 0, 0);

        (void)json_object_set_new(f, "text", json_string(name));
        (void)json_object_set_new(f, "subject", json_string(name));
    }
    json_t *news = json_pack("{s:o,s:s,s:s}", "began", findings, "cluster", name, "now", name);
    char title[MESSAGE_TITLE_MAX];

    message_title(news, title);
    assert_null(strpbrk(title, "@<`\r\n"));
    for (size_t limit = 1800; limit < 1804; limit++) {
        char *text = message_text(news, limit);
        json_t *as_utf8 = json_string(text);

        assert_true(as_utf8 != NULL && strlen(text) <= limit);
        assert_true(strpbrk(text, "`\r") == NULL && strstr(text, "\nBcc") == NULL);
        assert_non_null(strstr(text, "And 39 more."));
        json_decref(as_utf8);
        free(text);
    }
    for (enum receiver_format format = FORMAT_SLACK; format <= FORMAT_TELEGRAM; format++) {
        const struct receiver r = {.format = format, .url = "https://a/b", .to = "1"};
        char *request = request_make(&r, news, &(struct request_context){.id = "1"});
        const char *guard = format == FORMAT_DISCORD ? "allowed_mentions"
                            : format == FORMAT_TEAMS ? "TextRun"
                                                     : "@\xe2\x80\x8b"
                                                       "all";

        assert_non_null(strstr(request, guard));
        free(request);
    }
    json_decref(news);
}

static void
a_message_shows_the_command_of_its_installation(void **state)
{
    (void)state;
    findings = json_array();
    json_t *finding = begin("code", "warning", 0, 0);

    (void)json_object_set_new(finding, "do", json_string("Read `hawser logs` first"));
    (void)json_object_set_new(finding, "text", json_string("the table hactl x is full"));
    (void)json_object_set_new(finding, "shown_command", json_string("hawser reinit n2"));
    (void)json_object_set_new(finding, "command", json_string("hactl reinit n2"));
    json_t *news = json_pack("{s:o,s:s}", "began", findings, "command_name", "hawser");
    char *text = message_text(news, 1800);

    assert_non_null(strstr(text, "Read hawser logs first\nRun: hawser reinit n2\n"));
    assert_non_null(strstr(text, ": the table hactl x is full\n"));
    assert_non_null(strstr(text, "For the full status, run: hawser status\n"));
    free(text);

    (void)json_object_set_new(finding, "do", json_string("To rebuild it, run:"));
    text = message_text(news, 1800);
    assert_non_null(strstr(text, "To rebuild it, run:\nhawser reinit n2\n"));
    free(text);

    (void)json_object_set_new(finding, "do", json_string("Rebuild it."));
    (void)json_object_set_new(finding, "text", json_string("damaged; run: hawser reinit n2"));
    text = message_text(news, 1800);
    assert_null(strstr(text, "Run: "));
    free(text);
    json_decref(news);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_format_follows_from_the_host_or_the_prefix),
        cmocka_unit_test(a_bad_line_is_named_without_its_token_and_the_others_count),
        cmocka_unit_test(an_incident_is_told_once_daily_and_at_its_end),
        cmocka_unit_test(what_is_short_or_flaps_is_no_news),
        cmocka_unit_test(a_url_that_0_4_0_accepted_is_used_and_its_mistake_is_named),
        cmocka_unit_test(a_login_is_escaped_for_curl),
        cmocka_unit_test(a_failure_quotes_the_answer_without_the_url),
        cmocka_unit_test(a_consequence_is_news_only_if_it_outlasts_its_cause),
        cmocka_unit_test(a_message_keeps_its_limit_and_stays_text),
        cmocka_unit_test(a_message_shows_the_command_of_its_installation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
