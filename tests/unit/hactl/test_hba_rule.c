/*
 * Goal:   a new rule comes before the closing rejections, and before no other rule; the warnings
 *         about rules that match every client are true.
 * Method: tables of lists, with a bar between the lines.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/hactl/settings/hba_rule.h"

#define APP "host shop app all md5"
#define END "host all all all reject"
#define LOCAL_END "local all all reject"
#define IPV4_END "host all all 0.0.0.0/0 reject"
#define IPV6_END "host all all ::/0 reject"
#define ONLY_TLS "hostnossl all all all reject"

static json_t *
rules_of(const char *text)
{
    json_t *rules = json_array();

    for (size_t len; (len = strcspn(text, "|")) > 0; text += len + (text[len] == '|')) {
        (void)json_array_append_new(rules, json_pack("{s:s%}", "value", text, len));
    }
    return rules;
}

static void
a_new_rule_passes_only_the_closing_rejections(void **state)
{
    static const struct {
        const char *rules;
        const char *line;
        size_t place;
        size_t hidden_by; /* if the line came last */
    } ROWS[] = {
        {"", APP, 0, 0},
        {APP "|" LOCAL_END "|" END " # ends", APP, 2, 3},
        {APP "|" LOCAL_END "|" END, "local a b peer", 2, 2},
        {END "|" END, APP, 1, 1},
        {END, END, 0, 1},
        {ONLY_TLS, APP, 0, 0},
        {ONLY_TLS "|" END, APP, 2, 1},
        {ONLY_TLS "|" END, "hostssl a b all md5", 2, 2},
        {"host all intern all reject|" END, APP, 2, 2},
        {"host all all 10.0.0.0/8 reject", "host a b 10.0.0.1/32 md5", 0, 0},
        {IPV4_END "|" IPV6_END, APP, 1, 1},
        {IPV4_END "|" IPV6_END, "host a b fd00::/8 md5", 1, 2},
        {IPV4_END, "host a b 10.0.0.0 255.0.0.0 md5", 1, 1},
        {END, "host replication b all md5", 1, 0},
        {END "|host replication all all reject", APP, 1, 1},
        {END "|" APP, APP, 0, 1},
        {"host all all all md5", "host all intern all reject", 0, 1},
        {"host \"all\" all all reject", APP, 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        json_t *rules = rules_of(ROWS[i].rules);
        const size_t place = hba_rule_place(rules, ROWS[i].line);
        const size_t hidden_by = hba_rule_hidden_by(rules, json_array_size(rules), ROWS[i].line);

        if (place != ROWS[i].place || hidden_by != ROWS[i].hidden_by) {
            fail_msg("%s, then %s: %zu, %zu", ROWS[i].rules, ROWS[i].line, place, hidden_by);
        }
        json_decref(rules);
    }
}

static void
the_default_is_left_only_to_clients_that_no_rule_matches(void **state)
{
    static const char *const ROWS[][2] = {
        {END, ""},
        {IPV4_END "|" IPV6_END, ""},
        {"host all, replication all 0.0.0.0 0.0.0.0 reject|host\tall all ::0/0 md5", ""},
        {ONLY_TLS "|hostssl all all all cert", ""},
        {IPV4_END, "IPv6 clients"},
        {IPV6_END "|" LOCAL_END "|" ONLY_TLS "|" APP, "clients"},
        {"hostgssenc all all all gss|host all all 0.0.0.0/1 reject|host", "clients"},
        {"host a* all all reject|host all \"x,all,y\" all reject", "clients"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        json_t *rules = rules_of(ROWS[i][0]);

        assert_int_equal(hba_rule_is_reached(rules, END), ROWS[i][1][0] != '\0');
        json_decref(rules);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_rule_passes_only_the_closing_rejections),
        cmocka_unit_test(the_default_is_left_only_to_clients_that_no_rule_matches),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
