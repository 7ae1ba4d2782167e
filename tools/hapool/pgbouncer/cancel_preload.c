/*
 * pgbouncer_cancel.so, which hapool preloads into PgBouncer (decision 22).
 *
 * PgBouncer sends a cancel request to the next host of its list, not to the one that runs the
 * query. Here every server to which it is connected gets the request; the others ignore the key.
 *
 * PgBouncer gives the query's connection to no other client until the host that it chose has closed
 * the request. That host is therefore served last, or a late copy could cancel a stranger's query.
 */
#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/system/tcp_watch.h"
#include "tools/hapool/watch_preload.h"

#define EXPORTED __attribute__((visibility("default")))
#define REQUEST_BYTES 16
#define OTHERS_MAX 32
#define SILENCE_MS 1000 /* a server that hangs keeps the request from the last one for so long */

/* The length and the code of a CancelRequest; the key follows. */
static const uint8_t HEAD[] = {0, 0, 0, REQUEST_BYTES, 0x04, 0xd2, 0x16, 0x2e};

/* Unused bytes are zero. */
union address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    uint8_t bytes[sizeof(struct sockaddr_in6)];
};

struct request {
    uint8_t bytes[REQUEST_BYTES];
    int chosen; /* a copy of PgBouncer's socket */
    union address others[OTHERS_MAX];
    unsigned n_others;
};

/* By descriptor: where it was last connected to. The resolver may connect from its own threads. */
static union address *targets;
static size_t n_targets;
static pthread_mutex_t targets_lock = PTHREAD_MUTEX_INITIALIZER;

static bool
is_same(const union address *a, const union address *b)
{
    if (a->any.sa_family != b->any.sa_family || a->v4.sin_port != b->v4.sin_port) {
        return false;
    }
    return a->any.sa_family == AF_INET ? a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr
                                       : IN6_ARE_ADDR_EQUAL(&a->v6.sin6_addr, &b->v6.sin6_addr);
}

/* A descriptor may have been closed since, and be a client's now. */
static bool
is_outgoing(size_t fd)
{
    union address peer = {.bytes = {0}};
    socklen_t len = sizeof peer;

    return fd < n_targets && targets[fd].any.sa_family != AF_UNSPEC &&
           getpeername((int)fd, &peer.any, &len) == 0 && is_same(&peer, &targets[fd]);
}

static void
remember(size_t fd, const struct sockaddr *to, socklen_t len)
{
    (void)pthread_mutex_lock(&targets_lock);
    if (fd >= n_targets) {
        const size_t n = 2 * (fd + 1);
        union address *more = realloc(targets, n * sizeof *more);

        if (more != NULL) {
            memset(more + n_targets, 0, (n - n_targets) * sizeof *more);
            targets = more;
            n_targets = n;
        }
    }
    if (fd < n_targets) {
        memcpy(&targets[fd], to, len < sizeof *targets ? len : sizeof *targets);
    }
    (void)pthread_mutex_unlock(&targets_lock);
}

EXPORTED int
connect(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    const struct sockaddr *to = addr.__sockaddr__;

    watch_end(fd); /* the number may have been that of a client who left during its login */
    if (fd >= 0 && len >= sizeof(struct sockaddr_in) &&
        (to->sa_family == AF_INET || to->sa_family == AF_INET6)) {
        remember((size_t)fd, to, len);
        tcp_watch(fd);
    }
    return (int)syscall(SYS_connect, fd, to, len);
}

static void
find_others(size_t chosen, struct request *r)
{
    (void)pthread_mutex_lock(&targets_lock);
    const size_t n = is_outgoing(chosen) ? n_targets : 0;

    for (size_t fd = 0; fd < n && r->n_others < OTHERS_MAX; fd++) {
        const union address *to = &targets[fd];
        bool is_wanted =
            to->v4.sin_port == targets[chosen].v4.sin_port && !is_same(to, &targets[chosen]);

        for (unsigned i = 0; is_wanted && i < r->n_others; i++) {
            is_wanted = !is_same(to, &r->others[i]);
        }
        if (is_wanted && is_outgoing(fd)) {
            r->others[r->n_others++] = *to;
        }
    }
    (void)pthread_mutex_unlock(&targets_lock);
}

static bool
put(int fd, const struct request *r)
{
    return sendto(fd, r->bytes, sizeof r->bytes, MSG_NOSIGNAL, NULL, 0) == REQUEST_BYTES;
}

/* A server closes the connection when it has dealt with the request. */
static void *
deliver(void *data)
{
    struct request *r = data;
    struct pollfd p[OTHERS_MAX];
    unsigned n_open = 0;

    for (unsigned i = 0; i < r->n_others; i++) {
        const union address *to = &r->others[i];
        const int fd = socket(to->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        p[i] = (struct pollfd){.fd = fd, .events = POLLOUT};
        if (fd >= 0) {
            (void)syscall(SYS_connect, fd, to, sizeof *to); /* poll() tells of a failure */
            n_open++;
        }
    }
    while (n_open > 0 && poll(p, r->n_others, SILENCE_MS) > 0) {
        for (unsigned i = 0; i < r->n_others; i++) {
            if (p[i].revents == POLLOUT && put(p[i].fd, r)) {
                p[i].events = POLLIN;
            } else if (p[i].revents != 0) {
                (void)close(p[i].fd);
                p[i].fd = -1;
                n_open--;
            }
        }
    }
    for (unsigned i = 0; i < r->n_others; i++) {
        if (p[i].fd >= 0) {
            (void)close(p[i].fd);
        }
    }
    (void)put(r->chosen, r);
    (void)close(r->chosen);
    free(r);
    return NULL;
}

/* The thread must not take PgBouncer's signals. */
static bool
start_delivery(struct request *r)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool has_started = pthread_create(&thread, NULL, deliver, r) == 0;

    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (has_started) {
        (void)pthread_detach(thread);
    }
    return has_started;
}

/* False: there is no other server, or no memory, and the request goes its usual way. */
static bool
send_to_all(int fd, const void *bytes)
{
    struct request *r = calloc(1, sizeof *r);

    if (r == NULL) {
        return false;
    }
    memcpy(r->bytes, bytes, sizeof r->bytes);
    find_others((size_t)fd, r);
    r->chosen = r->n_others > 0 ? fcntl(fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (r->chosen >= 0) {
        if (start_delivery(r)) {
            return true;
        }
        (void)close(r->chosen);
    }
    free(r);
    return false;
}

/* In a session the same bytes are a client's data. Before one, a server has at most declined
 * TLS. */
static bool
is_before_login(int fd)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;

    return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0 && info.tcpi_bytes_received <= 1;
}

EXPORTED ssize_t
send(int fd, const void *buf, size_t n, int flags)
{
    if (watch_send_refusal(fd, buf, n, flags)) {
        return (ssize_t)n;
    }
    watch_on_write(fd, false, buf, n);
    if (n == REQUEST_BYTES && memcmp(buf, HEAD, sizeof HEAD) == 0 && is_before_login(fd) &&
        send_to_all(fd, buf)) {
        return REQUEST_BYTES;
    }
    return sendto(fd, buf, n, flags, NULL, 0);
}
