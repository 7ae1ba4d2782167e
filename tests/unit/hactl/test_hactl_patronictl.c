/*
 * Goal:   hactl prints patronictl's tables to the letter, and no command line does more than it
 *         says: an option that a verb does not take, or another cluster's name, changes nothing.
 * Method: played agents (played_agents.h). `--rewrite` writes the golden files anew.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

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
        {{"reinit", "n2", "--at", "+1h"}, EXIT_USAGE, "takes no --at"},
        {{"restart", "n2", "--dry-run"}, EXIT_USAGE, "takes no --dry-run"},
        {{"restart", "n2", "--at", "tonight"}, EXIT_USAGE, "allowed: 2027"},
        {{"restart"}, EXIT_USAGE, "usage"},
        {{"restart", "--role", "boss"}, EXIT_USAGE, "allowed: primary"},
        {{"restart", "other", "n2"}, EXIT_REFUSED, "other is not a member of the cluster hawser"},
        {{"restart", "n2", "-r", "primary"}, EXIT_REFUSED, "has that role"},
        {{"reinit", "hawser"}, EXIT_USAGE, "name the standby"},
        {{"pause", "other"}, EXIT_REFUSED, "not other"},
        {{"switchover", "other", "n2"}, EXIT_REFUSED, "one candidate"},
        {{"switchover", "n2", "--candidate", "n3"}, EXIT_REFUSED, "one candidate"},
        {{"switchover", "n3", "--leader", "n2"}, EXIT_REFUSED, "n2 is not the primary"},
        {{"failover", "--candidate=n2", "--dead=n1", "--force"}, EXIT_USAGE, "allowed"},
        {{"flush", "hawser"}, EXIT_USAGE, "usage"},
        {{"dsn", "-rreplica", "-mn2"}, EXIT_USAGE, "not with --member"},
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
    assert_non_null(strstr(said.out, "\nPROBLEM  Primary       there is none, and writes wait: "));
    assert_non_null(strstr(said.out, "hactl resume && hactl switchover 10.0.0.2\n"));
    assert_non_null(strstr(said.out, "\nPROBLEM  Members       n1 does not answer the others\n"));
    assert_non_null(strstr(said.out, "\nPROBLEM  Standbys      n2 does not stream: "));
}

static void
yaml_that_is_no_plain_data_is_refused(void **state)
{
    static const char *const rows[] = {"a: &x 1\nb: *x",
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
the_manual_has_every_verb_and_option(void **state)
{
    char *manual = golden_read("../../docs/man/hactl.1.scd");
    char wanted[64];

    (void)state;
    for (size_t i = 0; args_verb_at(i) != NULL; i++) {
        (void)snprintf(wanted, sizeof wanted, "*%s*", args_verb_at(i)->name);
        if (strstr(manual, wanted) == NULL) {
            fail_msg("hactl.1.scd lacks %s", wanted);
        }
    }
    for (size_t i = 0; options_row(i) != NULL; i++) {
        (void)snprintf(wanted, sizeof wanted, "*--%s*", options_row(i)->name);
        if (strstr(manual, wanted) == NULL) {
            fail_msg("hactl.1.scd lacks %s", wanted);
        }
    }
    free(manual);
}

int
main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_tables_are_patronictls),
        cmocka_unit_test(wide_characters_keep_the_frame_straight),
        cmocka_unit_test(what_is_doubtful_changes_nothing),
        cmocka_unit_test(a_time_is_sent_in_utc),
        cmocka_unit_test(the_doctor_says_what_to_type_when_the_primary_is_lost),
        cmocka_unit_test(yaml_that_is_no_plain_data_is_refused),
        cmocka_unit_test(the_manual_has_every_verb_and_option),
    };

    golden_init(argc, argv);
    played_environment();
    return cmocka_run_group_tests(tests, start, finish);
}
