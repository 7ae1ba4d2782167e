/*
 * Goal:   an agent tries both generations of the PCP password, also while a rotation swaps them.
 * Method: a scripted Pgpool-II on loopback gives each login the same salt, and refuses it.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/pcp/gateway.h"

#define LOGIN_BYTES 42 /* of the user "pcp" */

static const char SALT[] = "m\0\0\0\x08salt";
static const char REFUSAL[] = "E\0\0\0\x22SFATAL\0Mauthentication failed";

static uv_loop_t loop;
static int reported;

static void
on_list(void *data, const struct gateway_list *list)
{
    (void)data;
    (void)list;
}

static void
on_facts(void *data, const struct gateway_facts *facts)
{
    (void)data;
    reported = facts->rc;
}

static int
when_readable(int fd)
{
    struct pollfd wanted = {.fd = fd, .events = POLLIN};

    for (int turn = 0; poll(&wanted, 1, 1) != 1; turn++) {
        assert_in_range(turn, 0, 10000);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    return fd;
}

static void
refuse_a_login(int listener, char login[LOGIN_BYTES])
{
    const int fd = accept(when_readable(listener), NULL, NULL);

    assert_true(read(when_readable(fd), login, LOGIN_BYTES) > 0);
    assert_int_equal(write(fd, SALT, sizeof SALT - 1), sizeof SALT - 1);
    assert_int_equal(read(when_readable(fd), login, LOGIN_BYTES), LOGIN_BYTES);
    assert_int_equal(write(fd, REFUSAL, sizeof REFUSAL), sizeof REFUSAL);
    assert_int_equal(read(when_readable(fd), &(char){0}, 1), 0);
    assert_int_equal(close(fd), 0);
}

static void
try_both(bool is_swapped_meanwhile)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    char used[] = "old";
    char other[] = "new";
    char logins[2][LOGIN_BYTES];
    struct gateways *gateways;

    assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof at}), 0);
    assert_int_equal(listen(listener, 2), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    const struct gateways_config config = {.loop = &loop,
                                           .hosts = "127.0.0.1",
                                           .pcp_port = ntohs(at.sin_port),
                                           .user = "pcp",
                                           .password = used,
                                           .password_other = other,
                                           .on_list = on_list,
                                           .on_facts = on_facts};

    assert_int_equal(gateways_open(&config, &gateways, NULL), HA_OK);
    reported = HA_OK;
    gateways_run(gateways, "127.0.0.1", &(struct gateway_op){.verb = GATEWAY_LOOK}, 1);
    if (is_swapped_meanwhile) {
        memcpy(used, "new", sizeof used);
        memcpy(other, "old", sizeof other);
    }
    refuse_a_login(listener, logins[0]);
    assert_int_equal(reported, HA_OK);
    refuse_a_login(listener, logins[1]);
    assert_int_equal(reported, HA_EAUTH);
    assert_memory_not_equal(logins[0], logins[1], LOGIN_BYTES);
    gateways_close(gateways);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(close(listener), 0);
}

static void
each_generation_is_tried_once(void **state)
{
    (void)state;
    try_both(false);
}

static void
also_if_they_change_places_during_the_first_login(void **state)
{
    (void)state;
    try_both(true);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_generation_is_tried_once),
        cmocka_unit_test(also_if_they_change_places_during_the_first_login),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
