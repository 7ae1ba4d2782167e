/*
 * Goal:   while an update is under way hactl says so: which version is missing, and that there is a
 *         way back; what an agent of another version does not say is unknown.
 * Method: the golden picture of a healthy cluster with other versions in it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/core/io/rules.h"
#include "tools/hactl/status/render.h"

static void
print_level(const json_t *page, bool is_whole, char *text, size_t size)
{
    FILE *to = fmemopen(text, size, "w");

    memset(text, 0, size);
    assert_non_null(to);
    (is_whole ? render_level : render_update)(page, to);
    assert_int_equal(fclose(to), 0);
}

static json_t *
read_golden(const char *name)
{
    char path[256];
    json_t *page;

    (void)snprintf(path, sizeof path, "%s/%s", GOLDEN_DIR, name);
    page = json_load_file(path, 0, NULL);
    assert_non_null(page);
    return page;
}

/* An update stands half-way: who still has to be updated, and that one can go back. */
static void
members_of_two_versions_are_told(void **state)
{
    json_t *page = read_golden("status_healthy.json");
    json_t *level = json_object_get(page, "level");
    json_t *members = json_object_get(page, "members");
    char text[8192];

    (void)state;
    print_level(page, false, text, sizeof text);
    assert_string_equal(text, "");
    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *m = json_array_get(members, i);

        if (i != 1) {
            (void)json_object_set_new(m, "version", json_string("0.2.0"));
            (void)json_object_set_new(m, "level_highest", json_integer(11));
        }
    }
    print_level(page, false, text, sizeof text);
    assert_string_equal(
        text,
        "Versions: n1 (0.2.0), n2 (0.1.0), n3 (0.2.0), w (0.2.0)\n"
        "Update: you can still roll back to the previous version of Hawser. The update cannot "
        "become final until these members are reachable and run the new version: n2 (0.1.0)\n");
    print_level(page, true, text, sizeof text);
    assert_non_null(strstr(
        text,
        "cannot switch to level 11 until these members are reachable and updated: n2 (0.1.0)"));
    (void)json_object_set_new(json_array_get(members, 1), "level_highest", json_integer(11));
    print_level(page, false, text, sizeof text);
    assert_non_null(strstr(text, "becomes final soon"));
    (void)json_object_set_new(level, "wish", json_string("held"));
    print_level(page, false, text, sizeof text);
    assert_non_null(strstr(text, "To make the update final, run: hactl level release"));
    (void)json_object_del(page, "level");
    print_level(page, true, text, sizeof text);
    assert_string_equal(text, "Level (protocol version): unknown\n");
    print_level(page, false, text, sizeof text);
    assert_non_null(strstr(text, "protocol version is too old"));
    json_decref(page);
}

static void
an_old_level_offers_no_rollback_and_no_release(void **state)
{
    json_t *page = read_golden("status_healthy.json");
    json_t *members = json_object_get(page, "members");
    char text[8192];

    (void)state;
    (void)json_object_set_new(json_object_get(page, "level"), "in_force", json_integer(8));
    (void)json_object_set_new(json_object_get(page, "level"), "wish", json_string("held"));
    (void)json_object_set_new(json_array_get(members, 1), "level_highest", json_integer(8));
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        print_level(page, is_whole, text, sizeof text);
        assert_non_null(strstr(text, "protocol version is too old"));
    }
    (void)json_object_set_new(json_array_get(members, 0), "rule", json_integer(RULE_MIGRATING));
    for (int is_whole = 0; is_whole < 2; is_whole++) {
        print_level(page, is_whole, text, sizeof text);
        assert_non_null(strstr(text, "converting the cluster state from protocol version 8"));
        assert_non_null(strstr(text, "on these members: n2 (0.1.0)\n"));
        assert_null(strstr(text, "can still roll back"));
        assert_null(strstr(text, "level release"));
    }
    json_decref(page);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_of_two_versions_are_told),
        cmocka_unit_test(an_old_level_offers_no_rollback_and_no_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
