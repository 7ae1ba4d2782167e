/*
 * Goal:   the sentences of 0.2.0 get the codes that today's agents send.
 * Method: answers as that release words them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tools/hactl/common/older_codes.h"
#include "tools/hactl/common/picture.h"

static void
assert_gets(json_t *take_answer, const char *key, const char *value)
{
    older_add_codes(take_answer);
    assert_string_equal(picture_text(take_answer, key), value);
    json_decref(take_answer);
}

static void
a_refusal_gets_its_reason_unless_it_has_one(void **unused)
{
    static const char *const ROWS[][3] = {
        {"another job is running; hactl backups cancel ends it", "reason", "job_running"},
        {"HA_HTTP_CLIENT_CERT=required: use https://", "reason", "certificate_required"},
        {"the other site has a primary: run hactl", "reason", "other_site_has_primary"},
        {"with --force it continues from 1:0/0", "reason", "needs_force"},
        {"with --force it continues from 1:0/0", "loss", "it continues from 1:0/0"},
        {"that is this site's own last record: call it off with --force", "reason", ""},
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        assert_gets(json_pack("{s:s}", "text", ROWS[i][0]), ROWS[i][1], ROWS[i][2]);
        assert_gets(json_pack("{s:s, s:s}", "text", ROWS[i][0], "reason", "x"), "reason", "x");
    }
}

static void
a_demotion_gets_the_place_where_the_archive_ends(void **unused)
{
    static const char *const ROWS[][2] = {
        {"the cluster is demoted; its archive lacks the WAL from 0/3000000 on", "0/3000000"},
        {"the cluster is demoted", ""},
    };

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(ROWS); i++) {
        assert_gets(json_pack("{s:{s:s}}", "site", "step_down", ROWS[i][0]),
                    "site.unarchived_lsn",
                    ROWS[i][1]);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_refusal_gets_its_reason_unless_it_has_one),
        cmocka_unit_test(a_demotion_gets_the_place_where_the_archive_ends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
