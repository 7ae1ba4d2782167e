/*
 * Goal:   POSTGRESQL_CONF and its file mean what their author wrote, or an error names the place.
 * Method: tables of texts; then every prefix and every one-byte change of a text.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/postgres/settings/pg_syntax.h"
#include "agent/postgres/sql/pg_text.h"

static void
check_value(const char *text, const char *name, const char *value)
{
    struct pg_user_conf conf;
    struct err err = {0};
    const char *got;

    if (pg_syntax_split(text, &conf, &err) != HA_OK) {
        fail_msg("%s: %s", text, err.text);
    }
    got = pg_user_conf_get(&conf, name);
    assert_non_null(got);
    assert_string_equal(got, value);
    pg_user_conf_free(&conf);
}

static void
only_the_first_equals_sign_splits(void **state)
{
    (void)state;
    check_value("work_mem=32MB", "work_mem", "32MB");
    check_value("a=b=c=d", "a", "b=c=d");
    check_value("archive_command=cp %p /x=%f", "archive_command", "cp %p /x=%f");
    check_value("a==", "a", "=");
    check_value("a=", "a", "");
}

static void
blanks_quotes_and_case_are_taken_as_postgresql_takes_them(void **state)
{
    (void)state;
    check_value(" work_mem = 32MB | x = 1 ", "work_mem", "32MB");
    check_value("|a=1||b=2|", "b", "2");
    check_value("Work_Mem=1", "work_mem", "1");
    check_value("log_line_prefix='%m [%p] '", "log_line_prefix", "%m [%p] ");
    check_value("a='it''s'", "a", "it's");
    check_value("a=it's", "a", "it's");
    check_value("pg_stat_statements.max=10", "pg_stat_statements.max", "10");
    check_value("wal_level=LOGICAL", "wal_level", "LOGICAL");
    check_value("max_wal_senders=10", "max_wal_senders", "10");
}

static void
an_empty_text_holds_no_settings(void **state)
{
    struct pg_user_conf conf;

    (void)state;
    assert_int_equal(pg_syntax_split("", &conf, NULL), HA_OK);
    assert_int_equal(conf.n, 0);
    pg_user_conf_free(&conf);
}

static void
what_cannot_stand_is_refused_with_its_entry(void **state)
{
    static const struct {
        const char *text;
        const char *in_error;
    } ROWS[] = {
        {"work_mem", "entry 1, \"work_mem\": there is no '='"},
        {"a=1|=2", "entry 2"},
        {"a b=1", "\"a b\""},
        {"1a=1", "\"1a\""},
        {"a.=1", "\"a.\""},
        {"a=1|b=2|A=3", "entry 3, \"a\": this setting is given twice"},
        {"a='x", "quotes"},
        {"a='x'y", "quotes"},
        {"a=x\ny", "control character"},
        {"primary_conninfo=host=evil", "Hawser manages"},
        {"PORT=1", "Hawser manages"},
        {"ha_fence.lease_file=/x", "Hawser manages"},
        {"recovery_target_lsn=0/1", "Hawser manages"},
        {"include=/etc/passwd", "cannot include another file"},
        {"wal_level=minimal", "only replica and logical"},
        {"max_wal_senders=9", "at least 10"},
        {"max_replication_slots=none", "at least 10"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        struct pg_user_conf conf;
        struct err err = {0};

        assert_int_equal(pg_syntax_split(ROWS[i].text, &conf, &err), HA_EINVAL);
        if (strstr(err.text, ROWS[i].in_error) == NULL) {
            fail_msg("%s: %s", ROWS[i].text, err.text);
        }
        assert_int_equal(conf.n, 0);
    }
}

static void
a_backslash_puts_a_bar_into_a_value(void **state)
{
    (void)state;
    check_value("log_line_prefix=%m\\|%p|b=2", "log_line_prefix", "%m|%p");
    check_value("a=x \\|\\| y|b=2", "b", "2");
    check_value("a='\\|'", "a", "|");
    check_value("a=c:\\dir\\", "a", "c:\\dir\\");
}

static void
a_file_is_read_as_postgresql_reads_it(void **state)
{
    static const struct {
        const char *text;
        const char *value;
    } ROWS[] = {
        {"a=1", "1"},
        {"  A 1\r\n", "1"},
        {"# a = 0\n\n\ta\t=\t8MB# why", "8MB"},
        {"a = 1\na = 2", "2"},
        {"a = ''", ""},
        {"a = 'x # | y' # 'z'", "x # | y"},
        {"a = 'it''s \\'so\\' \\\\ \\101\\x'", "it's 'so' \\ Ax"},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct pg_user_conf conf;
        struct pg_user_conf again;
        struct pg_text written = {0};

        assert_int_equal(pg_syntax_parse(ROWS[i].text, true, &conf, NULL), HA_OK);
        assert_int_equal(conf.n, 1);
        assert_string_equal(pg_user_conf_get(&conf, "a"), ROWS[i].value);
        pg_user_conf_write(&conf, NULL, &written);
        assert_int_equal(pg_syntax_parse(written.data, true, &again, NULL), HA_OK);
        assert_true(pg_user_conf_equals(&conf, &again));
        pg_text_free(&written);
        pg_user_conf_free(&again);
        pg_user_conf_free(&conf);
    }
}

static void
a_wrong_line_is_refused_with_its_number(void **state)
{
    static const char *const ROWS[][2] = {
        {"a = 1\nwork_mem", "line 2, \"work_mem\": there is no value"},
        {"\n\na = # none", "line 3, \"a\": there is no value"},
        {"a = 'x\nb = 1'", "line 1, \"a\": the quotes do not match"},
        {"a = 'x\\'", "quotes"},
        {"a = 8 MB", "something follows"},
        {"a = 'x'y", "something follows"},
        {"= 1", "not the name"},
        {"a = '\\n'", "control character"},
        {"Port = 1", "line 1, \"port\": Hawser manages"},
        {"include_dir 'conf.d'", "write its settings here"},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        struct pg_user_conf conf;
        struct err err = {0};

        assert_int_equal(pg_syntax_parse(ROWS[i][0], true, &conf, &err), HA_EINVAL);
        if (strstr(err.text, ROWS[i][1]) == NULL) {
            fail_msg("%s: %s", ROWS[i][0], err.text);
        }
        assert_int_equal(conf.n, 0);
    }
}

static void
two_sets_differ_in_what_is_changed_added_or_removed(void **state)
{
    struct pg_user_conf a;
    struct pg_user_conf b;
    char names[16] = "";
    const char *name;

    (void)state;
    assert_int_equal(pg_syntax_split("same=1|changed=1|only_a=1", &a, NULL), HA_OK);
    assert_int_equal(pg_syntax_split("only_b=1|changed=2|same=1", &b, NULL), HA_OK);
    assert_false(pg_user_conf_equals(&a, &b));
    for (size_t at = 0; (name = pg_user_conf_difference(&a, &b, &at)) != NULL;) {
        pg_user_conf_list_name(names, sizeof names, name);
    }
    assert_string_equal(names, "changed, ...");
    pg_user_conf_take(&a, &b, "changed");
    pg_user_conf_take(&a, &b, "only_a");
    pg_user_conf_take(&a, &b, "only_b");
    assert_true(pg_user_conf_equals(&a, &b));
    pg_user_conf_free(&a);
    pg_user_conf_free(&b);
}

static void
too_many_settings_are_refused(void **state)
{
    char text[PG_USER_CONF_SETTINGS_MAX * 16] = "";
    struct pg_user_conf conf;
    size_t len = 0;

    (void)state;
    for (int i = 0; i <= PG_USER_CONF_SETTINGS_MAX; i++) {
        text[len++] = 's';
        text[len++] = (char)('a' + i / 26);
        text[len++] = (char)('a' + i % 26);
        text[len++] = '=';
        text[len++] = '|';
    }
    text[len] = '\0';
    assert_int_equal(pg_syntax_split(text, &conf, NULL), HA_EINVAL);
}

static void
every_text_is_read_or_refused_with_a_reason(void **state)
{
    static const char SEED[] =
        "work_mem=32MB|a='it''s'|b.c = 'x=y' |shared_preload_libraries='p,q'";
    char text[sizeof SEED];

    (void)state;
    for (size_t at = 0; at < sizeof SEED - 1; at++) {
        for (int c = 0; c < 256; c++) {
            struct pg_user_conf conf;
            struct err err = {0};

            memcpy(text, SEED, sizeof SEED);
            text[at] = (char)c;
            if (pg_syntax_split(text, &conf, &err) != HA_OK) {
                assert_int_equal(err.code, HA_EINVAL);
                assert_string_not_equal(err.text, "");
                assert_string_not_equal(text, SEED);
                continue;
            }
            /* A change behind the first setting leaves that one alone. */
            if (at > strcspn(SEED, "|")) {
                assert_string_equal(pg_user_conf_get(&conf, "work_mem"), "32MB");
            }
            pg_user_conf_free(&conf);
        }
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_equals_sign_splits),
        cmocka_unit_test(blanks_quotes_and_case_are_taken_as_postgresql_takes_them),
        cmocka_unit_test(an_empty_text_holds_no_settings),
        cmocka_unit_test(what_cannot_stand_is_refused_with_its_entry),
        cmocka_unit_test(a_backslash_puts_a_bar_into_a_value),
        cmocka_unit_test(a_file_is_read_as_postgresql_reads_it),
        cmocka_unit_test(a_wrong_line_is_refused_with_its_number),
        cmocka_unit_test(two_sets_differ_in_what_is_changed_added_or_removed),
        cmocka_unit_test(too_many_settings_are_refused),
        cmocka_unit_test(every_text_is_read_or_refused_with_a_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
