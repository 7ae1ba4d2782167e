/*
 * Goal:   hapool reads other spellings as the agents do, and a near miss in PGPOOL_USERS_FILE gets
 *         one warning with its line while the password stays as it was written.
 * Method: the environment and a file in memory; stderr is a buffer while the file is read.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/hapool/driver.h"
#include "tools/hapool/env.h"
#include "tools/hapool/pgpool/access/users.h"
#include "tools/hapool/pgpool/pgpool.h"

static struct hapool_config config;
static struct err err;

static const char *
warnings_about(const char *password)
{
    static char said[512];
    const int fd = memfd_create("users", MFD_CLOEXEC);
    FILE *const real = stderr;
    bool is_new = false;
    char path[32];

    assert_true(dprintf(fd, "# roles\r\nfirst:right\r\napp:%s\r\n", password) > 0);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    assert_int_equal(setenv("PGPOOL_USERS_FILE", path, 1), 0);
    said[0] = 0;
    stderr = fmemopen(said, sizeof said, "w");
    const int rc = users_read(&is_new, &err);

    (void)fclose(stderr);
    stderr = real;
    (void)close(fd);
    assert_int_equal(rc, HA_OK);
    assert_string_equal(users_listed()->at[1].password, password);
    return said;
}

static void
a_near_miss_is_named_once_and_stays_the_password(void **unused)
{
    static const char *const MISSES[][2] = {
        {" hUsH", "follows the colon"},
        {"hUsH\t", "ends with a space"},
        {"hUsH\302\240", "ends with a space"},
        {"TEXThUsH", "pool_passwd"},
        {"AEShUsH==", "pool_passwd"},
        {"md50123456789abcdef0123456789abcdef", "a hash"},
        {"SCRAM-SHA-256$4096:hUsH", "a hash"},
        {"5432:*:app:hUsH", ".pgpass"},
        {"*:*:app:hUsH", ".pgpass"},
        {"'hUsH'", "quotes"},
        {"\342\200\234hUsH\342\200\235", "quotes"},
        {"hUsH # shop", "comment"},
    };
    static const char *const PLAIN[] = {"hUsH", "two words", "a:b#c'", "md5sum", "text"};

    (void)unused;
    for (size_t i = 0; i < HA_COUNT_OF(MISSES); i++) {
        const char *said = warnings_about(MISSES[i][0]);

        if (!strstr(said, "line 3 (role app)") || !strstr(said, MISSES[i][1]) ||
            strstr(said, "hUsH")) {
            fail_msg("%s: %s", MISSES[i][0], said);
        }
        assert_string_equal(warnings_about(MISSES[i][0]), "");
    }
    for (size_t i = 0; i < HA_COUNT_OF(PLAIN); i++) {
        assert_string_equal(warnings_about(PLAIN[i]), "");
    }
}

static void
words_and_addresses_are_spelled_as_by_the_agents(void **unused)
{
    const struct hapool_driver driver = {.read = pgpool_config_read};

    (void)unused;
    assert_int_equal(setenv("PRIMARY_IP", "FD00:0::1", 1) | setenv("HA_GATEWAY", "PgBouncer", 1),
                     0);
    assert_string_equal(env_get("HA_GATEWAY"), "pgbouncer");
    assert_int_equal(hapool_config_read(&driver, &config, &err), HA_OK);
    assert_string_equal(config.nodes[0], "fd00::1");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_near_miss_is_named_once_and_stays_the_password),
        cmocka_unit_test(words_and_addresses_are_spelled_as_by_the_agents),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
