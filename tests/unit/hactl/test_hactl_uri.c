/*
 * Goal:   hactl uri prints what each driver reads as it was meant, whatever the names are.
 * Method: one picture in each form; libpq itself takes its form apart.
 */
#include <libpq-fe.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tools/hactl/gateway/uri.h"

#define HOSTS "10.0.0.1:5432,[fd00::2]:5432"
#define KEEPALIVES "&keepalives_idle=4&keepalives_interval=2&keepalives_count=3"
#define LIMITS KEEPALIVES "&tcp_user_timeout=10000"
#define NPGSQL_LIMITS "Tcp Keepalive=true;Tcp Keepalive Time=4;Tcp Keepalive Interval=1;"
#define ODD "a b&c=d;\"e\"@/?%\xc3\xa4"

static char *
make(const struct uri_options *options, bool is_read_only)
{
    json_t *picture = json_loads("{\"port_database\": 5432, \"members\": ["
                                 "{\"kind\": \"database\", \"address\": \"10.0.0.1\"},"
                                 "{\"kind\": \"witness\", \"address\": \"10.0.0.3\"},"
                                 "{\"kind\": \"database\", \"address\": \"x/?sslmode=disable\"},"
                                 "{\"kind\": \"database\", \"address\": \"fd00::2\"}]}",
                                 0,
                                 NULL);
    char *uri = uri_make(picture, options, is_read_only);

    json_decref(picture);
    return uri;
}

static void
each_driver_gets_its_own_words(void **state)
{
    static const struct {
        struct uri_options options;
        bool is_read_only;
        const char *uri;
    } cases[] = {
        {{"libpq", "u", "d", NULL, NULL, "16", NULL},
         true,
         "postgres://u@" HOSTS "/d?target_session_attrs=prefer-standby&connect_timeout=2" LIMITS
         "&load_balance_hosts=random&sslmode=require"},
        {{"libpq", "u", "d", NULL, "prefer", "11", NULL},
         true,
         "postgres://u@" HOSTS "/d?target_session_attrs=any&connect_timeout=2" KEEPALIVES
         "&sslmode=prefer"},
        {{.user = "u", .database = "d", .libpq = "16"},
         true,
         "postgres://u@" HOSTS "/d?target_session_attrs=prefer-standby&connect_timeout=2"
         "&load_balance_hosts=random&sslmode=require"},
        {{.user = "u", .database = "d", .gateway = "g:1"},
         false,
         "postgres://u@g:1/d?sslmode=require"},
        {{"jdbc", "u&", "d", "/ca.crt", NULL, NULL, NULL},
         false,
         "jdbc:postgresql://" HOSTS "/d?user=u%26&targetServerType=primary&connectTimeout=2"
         "&hostRecheckSeconds=1&tcpKeepAlive=true&sslmode=verify-full&sslrootcert=/ca.crt"},
        {{"npgsql", "u;\"", "d", "/ca.crt", NULL, NULL, NULL},
         true,
         "Host=" HOSTS ";Database=d;Username=\"u;\"\"\";Target Session Attributes=prefer-standby;"
         "Load Balance Hosts=true;Host Recheck Seconds=1;Timeout=2;" NPGSQL_LIMITS
         "SSL Mode=VerifyFull;"
         "Root Certificate=/ca.crt"},
        {{.format = "asyncpg", .user = "u", .database = "d"},
         false,
         "postgres://u@" HOSTS "/d?target_session_attrs=read-write&sslmode=require"},
        {{.format = "psycopg", .user = "u", .database = "d", .gateway = "g:1,[::1]:2"},
         false,
         "postgres://u@g:1,[::1]:2/d?connect_timeout=35" LIMITS "&sslmode=require"},
        {{.format = "node", .user = "u@", .database = "d+ e", .gateway = "g:1"},
         false,
         "postgres://u%40@g:1/d+%20e?sslmode=no-verify"},
        {{.format = "npgsql", .user = "u", .database = "d", .gateway = "g:1,h:1"},
         false,
         "Host=g:1,h:1;Database=d;Username=u;Timeout=35;" NPGSQL_LIMITS "SSL Mode=Require"},
    };

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(cases); i++) {
        char *uri = make(&cases[i].options, cases[i].is_read_only);

        assert_int_equal(uri_check(&cases[i].options, cases[i].is_read_only, &(struct err){0}),
                         HA_OK);
        assert_string_equal(uri, cases[i].uri);
        free(uri);
    }
}

static void
libpq_reads_odd_names_back(void **state)
{
    char *uri = make(&(struct uri_options){.user = ODD, .database = ODD, .ca_file = ODD}, false);
    PQconninfoOption *all = PQconninfoParse(uri, NULL);
    int n = 0;

    (void)state;
    for (const PQconninfoOption *o = all; o != NULL && o->keyword != NULL; o++) {
        n += o->val != NULL && strcmp(o->val, ODD) == 0;
    }
    assert_int_equal(n, 3);
    PQconninfoFree(all);
    free(uri);
}

static void
unknown_words_are_named(void **state)
{
    static const struct uri_options bad[] = {{.format = "x"}, {.sslmode = "x"}, {.libpq = "x"}};
    struct err err;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(bad); i++) {
        assert_int_equal(uri_check(&bad[i], false, &err), HA_EINVAL);
        assert_non_null(strstr(err.text, " x: expected "));
    }
}

static void
a_gateway_is_a_host_and_a_port(void **state)
{
    static const char *const bad[] = {"",
                                      "g",
                                      "g:",
                                      ":1",
                                      "g:0",
                                      "g:65536",
                                      "g:-1",
                                      "g:1,",
                                      "g:1/?a=b",
                                      "u@g:1",
                                      "::1:1",
                                      "[::1:1",
                                      "[]:1"};
    struct err err;

    (void)state;
    for (size_t i = 0; i < HA_COUNT_OF(bad); i++) {
        assert_int_equal(uri_check(&(struct uri_options){.gateway = bad[i]}, false, &err),
                         HA_EINVAL);
    }
    assert_int_equal(uri_check(&(struct uri_options){.gateway = "g:1"}, true, &err), HA_EINVAL);
    assert_int_equal(uri_check(&(struct uri_options){.format = "node"}, false, &err), HA_EINVAL);
    assert_non_null(strstr(err.text, "--gateway"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_driver_gets_its_own_words),
        cmocka_unit_test(libpq_reads_odd_names_back),
        cmocka_unit_test(unknown_words_are_named),
        cmocka_unit_test(a_gateway_is_a_host_and_a_port),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
