/*
 * Goal:   pgbouncer_cancel.so changes no byte of a client, except for the mark of a login without
 *         TLS. It takes nothing in a session for a cancel request, which other servers would get.
 * Method: the library is linked in. The test plays PgBouncer, a client that sends the bytes, and
 *         two servers, all on the loopback interface.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/require.h"
#include "fence/gateway_login.h"
#include "tests/unit/fuzz/fuzz.h"

#define INPUT_MAX 16384 /* it fits into a socket that nobody reads yet */

const unsigned fuzz_n_random = 500;

static struct sockaddr_in addresses[2];
static int listeners[2];
static int to_server = -1;
static int at_server;

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char SEEDS[][40] = {
        "\0\0\0\020\4\322\026\056pid.key.",
        "\0\0\0\010\4\322\026\060\0\0\0\033\0\3\0\0user\0a\0database\0b\0\0X\0\0\0\4",
    };

    if (n >= HA_COUNT_OF(SEEDS) || size < sizeof SEEDS[n]) {
        return 0;
    }
    memcpy(out, SEEDS[n], sizeof SEEDS[n]);
    return sizeof SEEDS[n];
}

static int
connect_to(unsigned i)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    REQUIRE(connect(fd, (struct sockaddr *)&addresses[i], sizeof addresses[i]) == 0,
            "the test's own server listens");
    return fd;
}

/* The servers have one port, as in a cluster. The session that is used leads to the second. */
static void
open_sessions(void)
{
    for (unsigned i = 0; i < 2; i++) {
        struct sockaddr *address = (struct sockaddr *)&addresses[i];
        socklen_t len = sizeof addresses[i];
        char ready[6];

        addresses[i].sin_family = AF_INET;
        addresses[i].sin_port = addresses[0].sin_port;
        addresses[i].sin_addr.s_addr = htonl(INADDR_LOOPBACK + i);
        listeners[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        REQUIRE(bind(listeners[i], address, len) == 0 && listen(listeners[i], 8) == 0 &&
                    getsockname(listeners[i], address, &len) == 0,
                "a port is free");
        to_server = connect_to(i);
        at_server = accept4(listeners[i], NULL, NULL, SOCK_CLOEXEC);
        REQUIRE(write(at_server, "Z\0\0\0\5I", 6) == 6 && read(to_server, ready, 6) == 6,
                "the login is over");
    }
}

static void
forward(const uint8_t *data, size_t len)
{
    static uint8_t got[INPUT_MAX];
    struct pollfd other = {.fd = listeners[0], .events = POLLIN};

    REQUIRE(send(to_server, data, len, 0) == (ssize_t)len &&
                recv(at_server, got, len, MSG_WAITALL) == (ssize_t)len &&
                memcmp(got, data, len) == 0,
            "the server gets the bytes");
    REQUIRE(poll(&other, 1, 0) == 0, "the other server gets nothing");
}

/* The mark is one byte in the role's name, so the packet's length changes too. */
static bool
is_only_marked(const uint8_t *got, const uint8_t *sent, size_t len)
{
    size_t at = len;
    size_t n_changed = 0;

    while (at > 0 && got[at] == sent[at - 1]) {
        at--;
    }
    for (size_t i = 0; i < at; i++) {
        n_changed += got[i] != sent[i];
    }
    return got[at] == (uint8_t)GATEWAY_PLAIN_BYTE && n_changed <= sizeof(uint32_t);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static uint8_t got[2 * INPUT_MAX];
    size_t n_got = 0;

    if (len == 0 || len > INPUT_MAX) {
        return 0;
    }
    if (to_server < 0) {
        open_sessions();
    }
    const int client = connect_to(1);
    const int accepted = accept(listeners[1], NULL, NULL);

    REQUIRE(write(client, data, len) == (ssize_t)len && shutdown(client, SHUT_WR) == 0,
            "the client sends");
    for (ssize_t n; n_got <= len && (n = recv(accepted, got + n_got, 1 + len / 3, 0)) > 0;) {
        n_got += (size_t)n;
    }
    REQUIRE(n_got <= len ? memcmp(got, data, n_got) == 0
                         : n_got == len + 1 && is_only_marked(got, data, len),
            "PgBouncer reads what was sent");
    fuzz_was_read = n_got >= len;
    /* A reset leaves no port in TIME_WAIT. */
    (void)setsockopt(
        accepted, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    (void)close(accepted);
    (void)close(client);
    forward(data, len);
    return 0;
}
