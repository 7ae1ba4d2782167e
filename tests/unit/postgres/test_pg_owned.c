/*
 * Goal:   ALTER SYSTEM sets nothing that is the agent's, and nothing that ends the cluster at the
 *         next restart; all else stays as it was written.
 * Method: a postgresql.auto.conf made by hand, no server.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/settings/pg_adopt.h"
#include "agent/postgres/settings/pg_declared.h"
#include "agent/postgres/settings/pg_owned.h"

static char pgdata[] = "/tmp/hawser-owned-XXXXXX";
static char said[1024];
static struct postgres pg;

static void
on_log(void *data, int level, const char *event, const char *text)
{
    (void)data;
    (void)level;
    (void)event;
    (void)snprintf(said, sizeof said, "%s", text);
}

static int
set_up(void **state)
{
    (void)state;
    pg.config.uid = geteuid();
    pg.config.gid = getegid();
    pg.config.callbacks.on_log = on_log;
    pg_adopt_init(&pg);
    pg_declared_init(&pg);
    pg_owned_init(&pg);
    return mkdtemp(pgdata) == NULL;
}

static int
tear_down(void **state)
{
    (void)state;
    pg_parts_free(&pg);
    pg_file_remove_tree(pgdata);
    return 0;
}

/* What is left of that text; "" = the line went, and `why` was said. */
static void
becomes(const char *line, const char *wanted, const char *why)
{
    char path[64];
    struct err err = {0};
    char *text;
    FILE *f;

    (void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", pgdata);
    f = fopen(path, "w");
    assert_non_null(f);
    (void)fputs(line, f);
    assert_int_equal(fclose(f), 0);
    said[0] = '\0';
    assert_int_equal(pg_owned_scrub(&pg, pgdata, &err), HA_OK);
    assert_int_equal(pg_file_read(path, &text, &err), HA_OK);
    assert_string_equal(text, wanted);
    free(text);
    assert_non_null(strstr(said, why));
}

static void
what_is_the_agents_goes(void **state)
{
    (void)state;
    becomes("port = '1'\n", "", "Hawser manages this setting");
    becomes("work_mem = '1GB'\nPort = '1'\n", "work_mem = '1GB'\n", "Hawser manages this setting");
    becomes("work_mem = '1GB'\n", "work_mem = '1GB'\n", "");
}

/* Each member has a slot, and no server starts that has more of them than it may. */
static void
what_leaves_no_place_for_standbys_goes(void **state)
{
    static const char enough[] = "max_replication_slots = '10'\nmax_wal_senders = '24'\n";

    (void)state;
    becomes("max_replication_slots = '2'\n", "", "at least 10");
    becomes("max_wal_senders = '0'\n", "", "at least 10");
    becomes(enough, enough, "");
}

/* COPY ... TO PROGRAM can make both. The agent would write the secret back for the server. */
static void
a_pipe_and_a_link_to_a_secret_are_not_read(void **state)
{
    char conf[64];
    char secret[64];
    struct pg_text text = {0};
    struct err err = {0};

    (void)state;
    (void)snprintf(conf, sizeof conf, "%s/postgresql.conf", pgdata);
    (void)snprintf(secret, sizeof secret, "%s/secret", pgdata);
    assert_int_equal(mkfifo(conf, 0600), 0);
    assert_int_equal(pg_owned_adapt(&pg, pgdata, &err), HA_EIO);
    assert_int_equal(unlink(conf), 0);
    if (geteuid() != 0) {
        skip();
    }
    pg_text_add(&text, "hush\n");
    assert_int_equal(pg_file_put(&pg, secret, &text, &err), HA_OK);
    assert_int_equal(symlink(secret, conf), 0);
    assert_int_equal(pg_owned_adapt(&pg, pgdata, &err), HA_EIO);
    assert_int_equal(chmod(secret, 0444), 0); /* as a Docker config is */
    assert_int_equal(pg_owned_adapt(&pg, pgdata, &err), HA_OK);
}

/* No file of /proc can be synced. */
static void
a_late_sync_that_fails_is_logged(void **state)
{
    uv_loop_t loop;
    char path[64];

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    pg.config.loop = &loop;
    becomes("work_mem = '1GB'\n", "work_mem = '1GB'\n", "");
    (void)snprintf(path, sizeof path, "%s/postgresql.auto.conf", pgdata);
    pg_file_sync_later(&pg, path);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_string_equal(said, "");
    pg_file_sync_later(&pg, "/proc/version");
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_non_null(strstr(said, "/proc/version cannot be synced"));
    assert_int_equal(uv_loop_close(&loop), 0);
    pg.config.loop = NULL;
}

static void
late_files_are_all_written_and_the_last_text_counts(void **state)
{
    static const char *const WRITES[][2] = {{"a", "1"}, {"b", "2"}, {"a", "3"}, {"a", "4"}};
    uv_loop_t loop;
    char path[64];
    char *got = NULL;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    pg.config.loop = &loop;
    for (size_t i = 0; i < HA_COUNT_OF(WRITES); i++) {
        struct pg_text text = {0};

        (void)snprintf(path, sizeof path, "%s/%s", pgdata, WRITES[i][0]);
        pg_text_add(&text, "%s", WRITES[i][1]);
        pg_file_write_later(&pg, path, &text);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    for (size_t i = 1; i < HA_COUNT_OF(WRITES); i += 2) {
        (void)snprintf(path, sizeof path, "%s/%s", pgdata, WRITES[i][0]);
        assert_int_equal(pg_file_read(path, &got, NULL), HA_OK);
        assert_string_equal(got, WRITES[i][1]);
        free(got);
        assert_int_equal(unlink(path), 0);
    }
    assert_int_equal(uv_loop_close(&loop), 0);
    pg.config.loop = NULL;
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_the_agents_goes),
        cmocka_unit_test(late_files_are_all_written_and_the_last_text_counts),
        cmocka_unit_test(what_leaves_no_place_for_standbys_goes),
        cmocka_unit_test(a_pipe_and_a_link_to_a_secret_are_not_read),
        cmocka_unit_test(a_late_sync_that_fails_is_logged),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
