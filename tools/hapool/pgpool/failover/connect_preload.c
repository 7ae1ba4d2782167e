/*
 * Leads a child's connection for node 0 to the server that table.h names.
 *
 * A server is lost before the agents know it, so a login tries again for as long as it would wait
 * at a closed port. The kernel of a frozen or dying server still accepts connections, and Pgpool
 * cannot begin a login twice. So Pgpool gets a connection only when the server has answered the
 * request for TLS; Pgpool's own request is then dropped.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/param.h>

#include "base/system/tcp_watch.h"
#include "tools/hapool/pgpool/standby/request.h"

#define LOOK_MS 50      /* a change of the table ends this wait by a signal */
#define CONNECT_MS 1000 /* at least, also for a client that has waited its time */

static int asked = -1; /* the connection on which Pgpool has yet to ask for TLS */

bool
connect_is_for_table(const struct sockaddr *to)
{
    const struct table *table = &admission_page()->table;

    /* IPv6 has its port in the same place. */
    return table_is_in_force(table) && frontend.fd >= 0 &&
           (to->sa_family == AF_INET || to->sa_family == AF_INET6) &&
           ntohs(((const struct sockaddr_in *)(const void *)to)->sin_port) == table->port;
}

/* Pgpool sets no keepalives on these sockets. Its main process forks, so it gets no thread. */
int
connect_to_server(int fd, const struct sockaddr *to, socklen_t len)
{
    if (to->sa_family == AF_INET || to->sa_family == AF_INET6) {
        tcp_keep_alive(fd);
        if (frontend.fd >= 0) {
            tcp_watch(fd);
        }
    }
    return preload_connect(fd, to, len);
}

/* A new socket takes the number of Pgpool's, which may have failed, or have another family. */
static bool
begin_connection(int fd, const struct table *table, uint32_t node)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST};
    struct addrinfo *to;
    char port[8];

    (void)snprintf(port, sizeof port, "%u", table->port);
    if (node == 0 || getaddrinfo(table->nodes[__builtin_ctz(node)], port, &hints, &to) != 0) {
        return false;
    }
    const int own = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
    const bool is_begun =
        own >= 0 && dup2(own, fd) == fd &&
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) == 0 &&
        (connect_to_server(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS);

    if (own >= 0) {
        (void)close(own);
    }
    freeaddrinfo(to);
    return is_begun;
}

/* A server that has accepted the connection may only be slow. It has time for as long as the agents
 * name a primary. */
static bool
await_tls_answer(int fd, int64_t until)
{
    const uint32_t request[2] = {htonl(sizeof request), htonl(SSL_REQUEST)};
    const bool is_sent = send(fd, request, sizeof request, MSG_NOSIGNAL) == sizeof request;
    char answer;

    while (is_sent && !admission_is_astray() &&
           (admission_page()->table.writer != 0 || preload_now_ms() < until)) {
        if (admission_poll(frontend.fd, fd, POLLIN, LOOK_MS) != 0) {
            return recv(fd, &answer, 1, MSG_PEEK) == 1 && !admission_is_astray();
        }
    }
    return false;
}

static bool
try_server(int fd, uint32_t node, int64_t deadline)
{
    const int64_t until = MAX(deadline, preload_now_ms() + CONNECT_MS);

    if (!begin_connection(fd, &admission_page()->table, node)) {
        return false;
    }
    admission_join(fd, node);
    while (!admission_is_astray() && preload_now_ms() < until) {
        if (admission_poll(frontend.fd, fd, POLLOUT, LOOK_MS) != 0) {
            return await_tls_answer(fd, until);
        }
    }
    return false;
}

int
connect_to_table(int fd)
{
    const struct table *table = &admission_page()->table;

    if (!full_has_login()) { /* Pgpool passes a cancel request on, and waits by itself */
        errno = begin_connection(fd, table, table_server(table)) ? EINPROGRESS : ECONNREFUSED;
        return -1;
    }
    for (;;) {
        const int64_t deadline = full_await_port();
        const uint32_t node = table_server(table);

        if (try_server(fd, node, deadline)) {
            asked = fd;
            return 0;
        }
        if (table_server(table) != node) {
            continue;
        }
        if (preload_now_ms() >= full_await_port()) {
            frontend_fail("57P03",
                          "the gateway cannot reach the primary database server; try again, or run "
                          "\"hactl status\" to see why");
        }
        (void)admission_poll(frontend.fd, -1, 0, table_server(table) == node ? LOOK_MS : 0);
    }
}

bool
connect_takes_write(int fd, const uint8_t *bytes, size_t n)
{
    if (fd != asked) {
        return false;
    }
    asked = -1;
    return n == 8 && preload_number_at(bytes + 4) == SSL_REQUEST;
}
