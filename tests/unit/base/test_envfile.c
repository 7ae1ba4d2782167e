/*
 * Goal:   a file as people save it gives what the clean one gives, or a line and a cause.
 * Method: small texts, and all that is read from each as one string.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/envfile.h"

#define READ(text, is_verbatim) read_all(text, sizeof(text) - 1, is_verbatim)

/* "LINE:NAME=<value>" or "LINE:the first words of the cause", one after the other. */
static const char *
read_all(const char *text, size_t size, bool is_verbatim)
{
    static char out[512];
    char copy[256] = "";
    struct envfile f = {.at = memcpy(copy, text, size), .end = copy + size};
    struct err err;
    size_t n = 0;

    out[0] = '\0';
    for (int rc; (rc = envfile_next(&f, &err)) != HA_ENOTFOUND; n = strlen(out)) {
        if (rc == HA_OK && envfile_unquote(f.value, is_verbatim, &err) == HA_OK) {
            (void)snprintf(out + n, sizeof out - n, "%u:%s=<%s>", f.line, f.name, f.value);
        } else {
            (void)snprintf(out + n, sizeof out - n, "%u:%.13s", f.line, err.text);
        }
    }
    return out;
}

static void
the_way_of_writing_changes_nothing(void **state)
{
    static const char *const texts[] = {
        "A=b, c",
        "A=b, c\n",
        "A=b, c\r\n\r\n",
        "A=b, c\r# d\r",
        "\357\273\277A=b, c",
        " \tA = b, c \t",
        "export  A=b, c",
        "A='b, c'",
        "A= \"b, c\" ",
        "A=b, c # it's d",
        "A=\"b, c\"\t# $d",
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(texts); i++) {
        assert_string_equal(read_all(texts[i], strlen(texts[i]), false), "1:A=<b, c>");
    }
    assert_string_equal(READ("# a\r\n\r\nA=\nB= # c\rexport=''", false), "3:A=<>4:B=<>5:export=<>");
    assert_string_equal(READ("\357\273\277A=b\r\n\357\273\277C=d\r\n", false), "1:A=<b>2:C=<d>");
}

static void
a_value_keeps_what_belongs_to_it(void **state)
{
    (void)state;
    assert_string_equal(READ("A=b#c=$d\\n\nB=' $e # '", false), "1:A=<b#c=$d\\n>2:B=< $e # >");
    assert_string_equal(READ("A='b' 'c'\nB=it's", false), "1:A=<'b' 'c'>2:B=<it's>");
    assert_string_equal(READ("A=%m # \nB=#c\nC=\"d\nD='e'", true),
                        "1:A=<%m #>2:B=<#c>3:C=<\"d>4:D=<e>");
}

static void
what_is_ambiguous_gets_its_line_and_its_cause(void **state)
{
    (void)state;
    assert_string_equal(READ("A b\n=c\nD=e", false), "1:invalid line;2:invalid line;3:D=<e>");
    assert_string_equal(READ("A=#b\nB=select 5 # 3\nC=p='%m # '", false),
                        "1:the # may beg2:the # may beg3:the # may beg");
    assert_string_equal(READ("A=\"b\nB=\"$c\"", false), "1:the quote is 2:a shell would");
    assert_string_equal(READ("A=\342\200\234b\nB=c\302\240", false),
                        "1:a typographic2:a typographic");
    assert_string_equal(READ("A='b' # c", true), "1:it is unclear");
    assert_string_equal(READ("\377\376A\0=\0b\0\n\0", false), "1:UTF-16 or bin");
    assert_string_equal(READ("\0A\0=\0b\0\n", false), "1:UTF-16 or bin");
    assert_string_equal(READ("A=b\r\nC\0=\0d\0", false), "2:UTF-16 or bin");
}

static void
a_file_of_another_syntax_is_cleaned(void **state)
{
    char text[] = "\357\273\277a \r\n\r\n\357\273\277 b\rc\n#";
    char wide[] = "a\r\nb\0c";
    struct err err;

    (void)state;
    assert_int_equal(envfile_clean(text, sizeof text - 1, &err), HA_OK);
    assert_string_equal(text, "a \n\n b\nc\n#");
    assert_int_equal(envfile_clean(wide, sizeof wide - 1, &err), HA_EINVAL);
    assert_non_null(strstr(err.text, "line 2: UTF-16"));
}

static void
all_faults_share_one_text(void **state)
{
    struct err err = {0};
    char cause[80];

    (void)state;
    assert_int_equal(err_add(&err, "a; b", "line %d", 1), HA_EINVAL);
    (void)err_add(&err, "a", "line %d", 2);
    (void)err_add(&err, "a; b", "line %d", 3);
    assert_string_equal(err.text, "line 1 and line 3: a; b; also line 2: a");
    for (int i = 4; i < 200; i++) {
        (void)snprintf(cause, sizeof cause, "%060d", i);
        (void)err_add(&err, cause, "line %d", i);
    }
    assert_non_null(strstr(err.text, "; more faults: line 8, line 9, "));
    assert_string_equal(strrchr(err.text, ';'), "; and more");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_way_of_writing_changes_nothing),
        cmocka_unit_test(a_value_keeps_what_belongs_to_it),
        cmocka_unit_test(what_is_ambiguous_gets_its_line_and_its_cause),
        cmocka_unit_test(a_file_of_another_syntax_is_cleaned),
        cmocka_unit_test(all_faults_share_one_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
