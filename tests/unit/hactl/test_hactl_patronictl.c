/*
 * Goal:   hactl prints patronictl's tables to the letter, and no command line does more than it
 *         says: an option that a verb does not take, or another cluster's name, changes nothing.
 * Method: played agents (played_agents.h). `--rewrite` writes the golden files anew.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <wordexp.h>

#include <cmocka.h>

#include "tests/unit/hactl/played_agents.h"
#include "tools/hactl/args.h"
#include "tools/hactl/common/options.h"
#include "tools/hactl/output/table.h"
#include "tools/hactl/output/yaml_text.h"

static void
show_healthy(void)
{
    show(&agents[0], "status_healthy.json");
    show(&agents[1], "status_healthy_n2.json");
}

static void
the_tables_are_patronictls(void **state)
{
    static const char *const rows[][3] = {{"list", "hawser", "-e"},
                                          {"list", "-f", "tsv"},
                                          {"list", "--format", "json"},
                                          {"list", "-f", "yaml"},
                                          {"history", "-f", "pretty"}};
    static char all[16384];
    struct said said;
    size_t len = 0;

    (void)state;
    show_healthy();
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        ASK(&said, rows[i][0], rows[i][1], rows[i][2]);
        check_status(&said, EXIT_YES);
        len += (size_t)snprintf(all + len, sizeof all - len, "%s", said.out);
    }
    golden_check("hactl_list.txt", all);
}

static void
wide_characters_keep_the_frame_straight(void **state)
{
    char out[256] = "";
    FILE *to = fmemopen(out, sizeof out, "w");
    struct table t;

    (void)state;
    table_init(&t, NULL);
    table_column(&t, "Name", false);
    table_row(&t, NULL);
    table_cell(&t, 0, "\xe6\x9d\xb1\xe4\xba\xac \\x\n");
    table_print(&t, to);
    (void)fclose(to);
    assert_string_equal(out,
                        "+----------+\n| Name     |\n+----------+\n"
                        "| \xe6\x9d\xb1\xe4\xba\xac \\x? |\n+----------+\n");
}

static void
what_is_doubtful_changes_nothing(void **state)
{
    static const struct {
        const char *words[5];
        enum exit_status status;
        const char *why;
    } rows[] = {
        {{"reinit", "n2", "--at", "+1h"}, EXIT_USAGE, "does not accept --at"},
        {{"restart", "n2", "--dry-run"}, EXIT_USAGE, "does not accept --dry-run"},
        {{"restart", "n2", "--at", "tonight"}, EXIT_USAGE, "Examples: 2027"},
        {{"restart"}, EXIT_USAGE, "usage"},
        {{"restart", "--role", "boss"}, EXIT_USAGE, "use primary"},
        {{"restart", "other", "n2"}, EXIT_REFUSED, "other is not a member of the cluster hawser"},
        {{"restart", "n2", "-r", "primary"}, EXIT_REFUSED, "has that role"},
        {{"reinit", "hawser"}, EXIT_USAGE, "specify the standby"},
        {{"pause", "other"}, EXIT_REFUSED, "not to other"},
        {{"switchover", "other", "n2"}, EXIT_REFUSED, "Give one new primary"},
        {{"switchover", "n2", "--candidate", "n3"}, EXIT_REFUSED, "Give one new primary"},
        {{"switchover", "n3", "--leader", "n2"}, EXIT_REFUSED, "n2 is not the current primary"},
        {{"failover", "--candidate=n2", "--dead=n1", "--force"},
         EXIT_USAGE,
         "usage: hactl failover"},
        {{"flush", "hawser"}, EXIT_USAGE, "usage"},
        {{"dsn", "-rreplica", "-mn2"}, EXIT_USAGE, "cannot combine --role with --member"},
        {{"list", "--pasword=hunter2"}, EXIT_USAGE, "--pasword: unknown option"},
        {{"list", "-f", "xml"}, EXIT_USAGE, "pretty, tsv"},
    };
    struct said said;

    (void)state;
    show_healthy();
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        const char *const *w = rows[i].words;

        RUN(&said, "--url", "%1,%2", w[0], w[1], w[2], w[3]);
        check_status(&said, rows[i].status);
        if (strstr(said.err, rows[i].why) == NULL) {
            fail_msg("row %zu: %s", i, said.err);
        }
    }
    assert_int_equal(agents[0].n_posts + agents[1].n_posts, 0);
}

static void
a_time_is_sent_in_utc(void **state)
{
    struct said said;

    (void)state;
    show_healthy();
    (void)setenv("TZ", "XYZ-2", 1);
    tzset();
    ASK(&said, "switchover", "--scheduled", "2099-01-01 03:00");
    check_status(&said, EXIT_YES);
    assert_string_equal(agents[0].posted[0],
                        "/hawser/schedule {\"action\":\"switchover\",\"at\":"
                        "\"2099-01-01T01:00:00+00:00\",\"replace\":true,\"member\":\"10.0.0.1\"}");
    ASK(&said, "restart", "n2", "--at", "01:30");
    check_status(&said, EXIT_YES);
    assert_non_null(strstr(agents[0].posted[1], "T23:30:00+00:00"));
}

static void
the_doctor_says_what_to_type_when_the_primary_is_lost(void **state)
{
    struct said said;

    (void)state;
    show(&agents[0], NULL);
    show(&agents[1], "status_primary_lost.json");
    ASK(&said, "doctor");
    check_status(&said, EXIT_NO);
    assert_non_null(
        strstr(said.out, "\nPROBLEM  Primary       there is no primary, so writes wait: "));
    assert_non_null(strstr(said.out, "hactl resume && hactl switchover n2\n"));
    assert_null(strstr(said.out, "Drift"));
    assert_null(strstr(said.out, "Raft"));
    assert_non_null(strstr(said.out, "\nPROBLEM  Members       n1 is unreachable. What to do"));
}

static void
yaml_that_is_no_plain_data_is_refused(void **state)
{
    static const char *const rows[] = {"a: &x 1\nb: *y",
                                       "a: 1\n---\nb: 2",
                                       "[1]: 2",
                                       "a: [",
                                       "[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]"};
    struct err err;
    json_t *value;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        assert_int_equal(yaml_text_parse(rows[i], strlen(rows[i]), &value, &err), HA_EINVAL);
        assert_memory_equal(err.text, "line ", 5);
    }
}

static void
every_example_parses_and_every_option_has_a_verb(void **state)
{
    static struct options options;
    bool is_taken[OPTIONS_MAX] = {false};
    const struct verb *verb;

    (void)state;
    for (size_t i = 0; (verb = args_verb_at(i)) != NULL; i++) {
        struct err err = {0};
        char line[200];
        wordexp_t words;
        size_t n_named = 0;
        size_t n_found = 0;

        if (verb->group != NULL) {
            continue;
        }
        /* Of psql "$(hactl uri)" or hactl ca > ca.crt, the part that hactl gets. */
        const char *at = strstr(verb->example, "hactl ");

        (void)snprintf(
            line, sizeof line, "%.*s", (int)strcspn(at, at == verb->example ? ">" : ")"), at);
        assert_int_equal(wordexp(line, &words, WRDE_NOCMD), 0);
        if (args_parse((int)words.we_wordc, words.we_wordv, &options, &err) != HA_OK) {
            fail_msg("%s: %s", verb->example, err.text);
        }
        assert_string_equal(options.verb, verb->name);
        wordfree(&words);
        for (at = verb->options; *at != 0; at++) {
            n_named += at[1] == ' ' || at[1] == 0;
        }
        for (size_t k = 0; options_row(k) != NULL; k++) {
            is_taken[k] = is_taken[k] || options_is_for(options_row(k), verb);
            n_found += options_row(k)->variant != NULL && options_is_for(options_row(k), verb);
        }
        assert_int_equal(n_found, n_named);
    }
    for (size_t k = 0; options_row(k) != NULL; k++) {
        assert_true(is_taken[k]);
    }
}

static void
help_is_short_and_a_typo_gets_the_nearest_name(void **state)
{
    static const struct {
        const char *words[3];
        enum exit_status status;
        const char *text;
    } rows[] = {
        {{"help", "switchover"}, EXIT_YES, "Example: hactl switchover"},
        {{"help", "switchover"}, EXIT_YES, "HA_SYNC"},
        {{"help", "options"}, EXIT_YES, "-u, --url"},
        {{"help", "swichover"}, EXIT_USAGE, "did you mean switchover?"},
        {{"stauts"}, EXIT_USAGE, "did you mean status?"},
        {{"frobnicate"}, EXIT_USAGE, "see hactl --help\n"},
        {{""}, EXIT_USAGE, "unknown command"},
        {{"query", "--pasword=hunter2"}, EXIT_USAGE, "--help; did you mean --password?\n"},
        {{"restart", "nn2"}, EXIT_REFUSED, "did you mean n2?"},
        {{"switchover", "nn2"}, EXIT_REFUSED, "did you mean n2?"},
        {{"explain", "nn2"}, EXIT_UNREACHABLE, "did you mean n2?"},
        {{"explain", "n4"}, EXIT_UNREACHABLE, "n4 is not a member of the cluster hawser\n"},
        {{"explain", "n3"}, EXIT_UNREACHABLE, "the agent on n3 does not respond."},
        {{"explain", "9999"}, EXIT_UNREACHABLE, "9999: no such rule\n"},
        {{"explain", "rule230"},
         EXIT_UNREACHABLE,
         "no such rule; to look up a rule, give only its number\n"},
        {{"explain", "230"}, EXIT_YES, "waiting for a member to return"},
        {{"STATUS"}, EXIT_USAGE, "did you mean status?"},
        {{"settings", "aply", "file"}, EXIT_USAGE, "did you mean apply?"},
        {{"level", "hld"}, EXIT_USAGE, "did you mean hold?"},
        {{"members", "remve", "n3"}, EXIT_USAGE, "did you mean remove?"},
        {{"import", "chek"}, EXIT_USAGE, "did you mean check?"},
        {{"backups", "verfy"}, EXIT_USAGE, "did you mean verify?"},
        {{"help", "settings", "set"}, EXIT_YES, "usage: hactl settings"},
        {{"members", "--verbose"}, EXIT_YES, "| follower |"},
        {{"restart", "n9"}, EXIT_REFUSED, "of the cluster hawser\n"},
        {{"explain", "111"}, EXIT_YES, "and ... does not respond\nWhat to do: Start"},
        {{"explain", "111", "--json"}, EXIT_YES, "\"rule\": 111"},
    };
    struct said said;
    size_t n_lines = 0;

    (void)state;
    show_healthy();
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        RUN(&said, "--url", "%1,%2", rows[i].words[0], rows[i].words[1], rows[i].words[2]);
        if (said.status != rows[i].status ||
            strstr(rows[i].status == EXIT_YES ? said.out : said.err, rows[i].text) == NULL) {
            fail_msg("row %zu: %d %s%s", i, (int)said.status, said.out, said.err);
        }
    }
    RUN(&said, "--help");
    for (const char *at = said.out; *at != 0; at += strcspn(at, "\n") + 1) {
        assert_in_range(strcspn(at, "\n"), 0, 80);
        n_lines++;
    }
    assert_in_range(n_lines, 1, 72);
    assert_non_null(strstr(said.out, "\nAs in patronictl: list, show-config, "));
}

static void
a_time_without_its_quotes_is_refused_with_a_hint(void **state)
{
    static const struct {
        const char *words[7];
        const char *hint; /* NULL: the word after the time is an argument */
    } rows[] = {
        {{"backups", "open", "--time", "2:30", "pm"}, "--time '2:30 pm'"},
        {{"backups", "open", "--time", "14:30", "yesterday"}, "--time '14:30 yesterday'"},
        {{"backups", "open", "--time", "10", "minutes", "ago"}, "--time '10 minutes ago'"},
        {{"app", "restore", "shop", "--time", "14:29", "-05:00"}, "--time '14:29 -05:00'"},
        {{"app", "restore", "--time", "14:29", "UTC", "shop"}, "--time '14:29 UTC'"},
        {{"restart", "--at", "2099-01-31", "03:00", "n2"}, "--at '2099-01-31 03:00'"},
        {{"restart", "n2", "--at", "03:00", "CET", "--force"}, "--at '03:00 CET'"},
        {{"switchover", "--force", "--scheduled", "3:00", "PM"}, "--scheduled '3:00 PM'"},
        {{"switchover", "--at", "03:00", "n9", "--force"}, NULL},
    };
    struct said said;

    (void)state;
    show_healthy();
    for (size_t i = 0; i < HA_COUNT_OF(rows); i++) {
        const char *const *w = rows[i].words;

        RUN(&said, "--url", "%1,%2", w[0], w[1], w[2], w[3], w[4], w[5]);
        if ((said.status != EXIT_USAGE && said.status != EXIT_REFUSED) ||
            (strstr(said.err, rows[i].hint != NULL ? rows[i].hint : "quotes") != NULL) !=
                (rows[i].hint != NULL)) {
            fail_msg("row %zu: %d %s%s", i, (int)said.status, said.out, said.err);
        }
    }
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tables_are_patronictls),
        cmocka_unit_test(wide_characters_keep_the_frame_straight),
        cmocka_unit_test(what_is_doubtful_changes_nothing),
        cmocka_unit_test(a_time_is_sent_in_utc),
        cmocka_unit_test(a_time_without_its_quotes_is_refused_with_a_hint),
        cmocka_unit_test(the_doctor_says_what_to_type_when_the_primary_is_lost),
        cmocka_unit_test(yaml_that_is_no_plain_data_is_refused),
        cmocka_unit_test(every_example_parses_and_every_option_has_a_verb),
        cmocka_unit_test(help_is_short_and_a_typo_gets_the_nearest_name),
    };

    golden_init(argc, argv);
    played_environment();
    return cmocka_run_group_tests(tests, start, finish);
}
