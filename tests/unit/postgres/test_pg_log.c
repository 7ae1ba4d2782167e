/*
 * Goal:   the reason why a server did not start is not lost among what its clients were told.
 * Method: lines of a real server's log are forwarded, and the tail is read.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"

#define REASON "[38] FATAL:  could not locate a valid checkpoint record"

static void
count(void *data, int level, const char *event, const char *text)
{
    (void)level;
    (void)event;
    (void)text;
    ++*(unsigned *)data;
}

static bool
has_no_setting(const struct postgres *pg, const char *name)
{
    (void)pg;
    (void)name;
    return false;
}

static void
clients_that_come_too_early_are_logged_and_are_no_reason(void **state)
{
    static struct postgres pg;
    unsigned n_logged = 0;
    char tail[PG_TEXT_MAX];

    (void)state;
    pg.hooks.has_setting = has_no_setting;
    pg.config.callbacks.on_log = count;
    pg.config.callbacks.data = &n_logged;
    pg_log_forward(&pg, REASON);
    for (unsigned i = 0; i < PG_TAIL_LINES; i++) {
        pg_log_forward(&pg, "[43] FATAL:  the database system is starting up");
        pg_log_forward(&pg, "[44] FATAL:  the database system is not yet accepting connections");
        pg_log_forward(&pg, "[44] DETAIL:  Consistent recovery state has not been yet reached.");
    }
    pg_log_tail(&pg, tail, sizeof tail);
    assert_string_equal(tail, REASON);
    assert_int_equal(n_logged, 1 + 3 * PG_TAIL_LINES);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clients_that_come_too_early_are_logged_and_are_no_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
