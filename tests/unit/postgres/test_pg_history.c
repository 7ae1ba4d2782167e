/*
 * Goal:   a standby's position counts for a new timeline only if the standby has that timeline's
 *         WAL up to the position. tests/cluster/rejoin brings the usual case about on real servers.
 * Method: a table of positions, each with the empty segment files that lie in pg_wal.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/wal/pg_history.h"

#define SEGMENT 0x100000
#define FORK 0x1FFFF8
#define FIRST "000000020000000000000001"
#define SECOND "000000020000000000000002"

static void
put_file(const char *pgdata, const char *name, const char *text)
{
    char path[PG_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", pgdata, name);
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static void
a_position_has_the_timeline_of_the_segments_that_lead_to_it(void **unused)
{
    static const struct {
        const char *what;
        uint64_t replayed;
        uint64_t received;
        const char *segments[2];
        uint32_t timeline;
    } ROWS[] = {
        {"it stands at the fork", FORK, FORK, {FIRST}, 1},
        {"it has replayed beyond the fork", 0x200100, 0x200100, {FIRST, SECOND}, 2},
        {"the segment of the fork is removed", 0x200100, 0x200100, {SECOND}, 2},
        {"it asks for the rest of the first record", FORK, 0x200000, {FIRST}, 2},
        {"it has a part of that rest", FORK, 0x202000, {FIRST, SECOND}, 2},
        {"it has skipped the segment of the fork", FORK, 0x202000, {SECOND}, 1},
        {"it has a torn record of the old timeline", FORK, 0x202000, {FIRST}, 1},
        {"it has replayed more of the old timeline", 0x200100, 0x200100, {NULL}, 1},
    };

    (void)unused;
    for (size_t i = 0; i < sizeof ROWS / sizeof ROWS[0]; i++) {
        const struct pg_facts f = {
            .timeline = 1, .replay_lsn = ROWS[i].replayed, .lsn = ROWS[i].received};
        char pgdata[] = "/tmp/history-XXXXXX";
        char wal[PG_PATH_MAX];

        assert_non_null(mkdtemp(pgdata));
        (void)snprintf(wal, sizeof wal, "%s/pg_wal", pgdata);
        assert_int_equal(mkdir(wal, 0700), 0);
        put_file(pgdata, "00000002.history", "1\t0/1FFFF8\tno reason\n");
        for (size_t s = 0; s < 2 && ROWS[i].segments[s] != NULL; s++) {
            put_file(pgdata, ROWS[i].segments[s], "");
        }
        const uint32_t timeline = pg_history_timeline_of_wal(pgdata, &f, SEGMENT);

        pg_file_remove_tree(pgdata);
        if (timeline != ROWS[i].timeline) {
            fail_msg("%s: timeline %u", ROWS[i].what, timeline);
        }
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_position_has_the_timeline_of_the_segments_that_lead_to_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
