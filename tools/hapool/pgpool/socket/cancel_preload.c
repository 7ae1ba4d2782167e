/*
 * Cancel requests. Each is a connection of its own, so behind one address it reaches any gateway,
 * and Pgpool drops a key that is not of its own sessions. They are given to hapool's relay instead.
 */
#include "tools/hapool/pgpool/preload.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tools/hapool/pgpool/standby/request.h"

#define HEAD 8         /* of a request: its length and its code */
#define RELAY_MS 40000 /* longer than the relay's own limits, with 32 servers */

bool
cancel_is_request(const uint8_t *bytes, ssize_t n)
{
    return n >= HEAD + 8 && (size_t)n <= sizeof(struct request) &&
           preload_number_at(bytes) == (size_t)n && preload_number_at(bytes + 4) == CANCEL_REQUEST;
}

static bool
is_copy(const uint8_t *bytes, ssize_t n)
{
    return cancel_is_request(bytes + HEAD, n - HEAD) && preload_number_at(bytes) == HEAD &&
           preload_number_at(bytes + 4) == GSS_REQUEST;
}

/* True if nothing is left to do for Pgpool. The client waits meanwhile, so that the request cannot
 * hit its next statement. */
static bool
pass_on(const uint8_t *bytes, ssize_t n)
{
    const char *path = getenv("HAPOOL_CANCEL");
    struct sockaddr_un hapool = {.sun_family = AF_UNIX};
    struct pollfd relay = {.events = POLLIN};
    struct request request;
    char answer;

    if (path == NULL || (relay.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) < 0) {
        return false;
    }
    memcpy(&request, bytes, (size_t)n);
    if (getenv("HAPOOL_RELAYED") == NULL) {
        request.code = htonl(USUAL_CANCEL_REQUEST);
    }
    (void)snprintf(hapool.sun_path, sizeof hapool.sun_path, "%s", path);
    const bool is_done =
        preload_connect(relay.fd, (struct sockaddr *)&hapool, sizeof hapool) == 0 &&
        send(relay.fd, &request, (size_t)n, MSG_NOSIGNAL) == n &&
        TEMP_FAILURE_RETRY(poll(&relay, 1, RELAY_MS)) == 1 && recv(relay.fd, &answer, 1, 0) == 0;

    (void)close(relay.fd);
    return is_done;
}

enum opening
cancel_peek(int fd)
{
    uint8_t bytes[sizeof(struct cancel_copy)];
    const ssize_t n = recv(fd, bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);
    struct pollfd hangup = {.fd = fd, .events = POLLRDHUP};

    if (n > 0 && bytes[0] == TLS_HANDSHAKE) {
        return OPENING_TLS;
    }
    if (is_copy(bytes, n)) {
        /* If its sender has given up, the client may have begun another statement. */
        return poll(&hangup, 1, 0) > 0 ? OPENING_DONE : OPENING_CANCEL;
    }
    if (!cancel_is_request(bytes, n)) {
        return n == HEAD && preload_number_at(bytes) == HEAD &&
                       preload_number_at(bytes + 4) == SSL_REQUEST
                   ? OPENING_TLS
                   : OPENING_OTHER;
    }
    if (!pass_on(bytes, n)) {
        return OPENING_CANCEL;
    }
    (void)recv(fd, bytes, sizeof bytes, 0); /* unread bytes would turn the close into a reset */
    return OPENING_DONE;
}

bool
cancel_in_tls(uint8_t *bytes, int n)
{
    if (!cancel_is_request(bytes, n)) {
        return false;
    }
    if (pass_on(bytes, n)) {
        memset(bytes + HEAD, 0xff, 4); /* no process has this id, so Pgpool only closes */
    }
    return true;
}
