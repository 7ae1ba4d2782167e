/*
 * The client of this process, from accept() until the process waits for the next one.
 *
 * Pgpool does not look at its client while it waits for a server. If the client leaves between an
 * Execute and its Sync, Pgpool waits for ever for an answer that is not owed, and the session keeps
 * its locks. So every wait for a server is cut into short ones. When the client has left and the
 * servers stay silent, the process ends, and a server sees what it would see of a direct client.
 * These waits are those of logins, resets, and sessions whose messages Pgpool interprets.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/system/tcp_watch.h"

#define PCP_PROBES 2 /* Pgpool 4.3 changes no server while a lost agent's session is open */
#define HEAD_START_US 2000
#define TICK_MS 100
#define NO_FORKS_MS 1100 /* Pgpool's main process sleeps for a second after a change of servers */

static const struct timeval TICK = {.tv_usec = TICK_MS * 1000L};

static struct {
    int listener;     /* -1 = this process is no child that serves clients */
    ino_t accepted;   /* the last socket, also of PCP */
    unsigned n_waits; /* since bytes last went to a server, or came from one */
    int64_t left_at;  /* when one of those waits found the client gone; 0 = none did */
} client = {.listener = -1};

bool
client_is_accepted(int fd)
{
    return client.accepted != 0 && preload_inode(fd) == client.accepted;
}

bool
client_has_listener(int nfds, const fd_set *set)
{
    for (int fd = 0; fd < nfds && client.listener < 0; fd++) {
        if (FD_ISSET(fd, set) && full_listener_kind(fd) != LISTENER_OTHER) {
            client.listener = fd;
        }
    }
    return client.listener >= 0 && FD_ISSET(client.listener, set);
}

void
client_bound_waits(int server)
{
    if (frontend.fd >= 0) {
        (void)setsockopt(server, SOL_SOCKET, SO_RCVTIMEO, &TICK, sizeof TICK);
        (void)setsockopt(server, SOL_SOCKET, SO_SNDTIMEO, &TICK, sizeof TICK);
    }
}

static void
note_progress(void)
{
    client.n_waits = 0;
    client.left_at = 0;
}

/* A session that makes progress never gets as far as the system call. */
static void
end_if_left(bool is_listening)
{
    struct pollfd hangup = {.fd = frontend.fd, .events = POLLRDHUP};

    if (frontend.fd < 0 || client.n_waits++ == 0) {
        return;
    }
    if (client.left_at == 0) {
        const bool has_terminated = !is_listening && cache_is_reset_early();

        client.left_at = has_terminated || poll(&hangup, 1, 0) > 0 ? preload_now_ms() : 0;
    } else if (preload_now_ms() - client.left_at >= TICK_MS) {
        frontend.fd = -1;
        cache_shut(SHUT_RDWR); /* Pgpool's exit handler writes to the servers, and must not wait */
        exit(EXIT_AND_RESTART);
    }
}

bool
client_should_retry(int result)
{
    if (result >= 0 || frontend.fd < 0 || (errno != EAGAIN && errno != EINTR)) {
        note_progress();
        return false;
    }
    end_if_left(false);
    return true;
}

static int
call_select(const struct wait *w, struct timeval *timeout)
{
    static int (*call)(int, fd_set *, fd_set *, fd_set *, struct timeval *);

    preload_find("select", (void *)&call);
    return call(w->nfds, w->sets[0], w->sets[1], w->sets[2], timeout);
}

int
client_select(const struct wait *w)
{
    return call_select(w, w->timeout);
}

/* False if the set had none. */
static bool
remove_tcp_listeners(int nfds, fd_set *set)
{
    bool has_any = false;

    for (int fd = 0; fd < nfds; fd++) {
        if (FD_ISSET(fd, set) && full_listener_kind(fd) == LISTENER_TCP) {
            FD_CLR(fd, set);
            has_any = true;
        }
    }
    return has_any;
}

/* Pgpool may end its children when the primary changes, so clients are safe only in the backlog.
 * And a child that learns of one during that change sleeps for a second. The health check comes by
 * the Unix socket, and is served meanwhile. */
static int
select_listeners(const struct wait *w, struct timeval *timeout)
{
    static int64_t since; /* this child has seen a client there without a break; 0 = it has not */
    const fd_set asked = *w->sets[0];
    const int bell = admission_bell();
    const struct wait with_bell = {MAX(w->nfds, bell + 1), {w->sets[0]}, NULL};

    for (;; *w->sets[0] = asked) {
        int n = call_select(w, timeout);
        const int64_t came_at = since != 0 ? since : preload_now_ms();
        const int ms = admission_backlog_ms(came_at);

        since = 0;
        if (n <= 0 || ms == 0 || !remove_tcp_listeners(w->nfds, w->sets[0])) {
            return n;
        }
        since = came_at;
        *w->sets[0] = asked;
        (void)remove_tcp_listeners(w->nfds, w->sets[0]);
        FD_SET(bell, w->sets[0]);
        n = call_select(&with_bell,
                        &(struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000L});
        if (n <= 0 || !FD_ISSET(bell, w->sets[0])) {
            return n;
        }
        since = 0;
    }
}

/* A child that waits for a client ends with its cache, as it does after child_life_time. */
int
client_wait_for_next(const struct wait *w)
{
    struct timeval *timeout = w->timeout;
    const int64_t left = cache_is_empty() ? -1 : cache_ms_left();
    struct timeval rest = {.tv_sec = left / 1000, .tv_usec = left % 1000 * 1000};

    frontend_close();
    full_leave();
    admission_leave();
    if (left == 0) {
        exit(EXIT_AND_RESTART);
    }
    const bool is_sooner = left > 0 && (timeout == NULL || timeout->tv_sec > rest.tv_sec);

    return select_listeners(w, is_sooner ? &rest : timeout);
}

int
client_wait_for_servers(const struct wait *w)
{
    fd_set *const *sets = w->sets;
    struct timeval *timeout = w->timeout;
    fd_set asked[3];

    for (unsigned i = 0; i < 3; i++) {
        /* The callers have a set to read. NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
        asked[i] = *(sets[i] != NULL ? sets[i] : sets[0]);
    }
    while (timeout == NULL || timeout->tv_sec > 0 || timeout->tv_usec > TICK.tv_usec) {
        struct timeval tick = TICK;
        const int n = call_select(w, &tick);

        if (n != 0) {
            return n;
        }
        end_if_left(false);
        for (unsigned i = 0; i < 3; i++) {
            if (sets[i] != NULL) {
                *sets[i] = asked[i];
            }
        }
        if (timeout != NULL) {
            timersub(timeout, &TICK, timeout);
        }
    }
    return call_select(w, timeout);
}

int
client_wait_for_both(const struct wait *w)
{
    end_if_left(true); /* after a Sync, Pgpool comes here again and again without reading */
    return client_select(w);
}

/* After a change of servers, each child that comes back without a client exits. The clients of a
 * hold need those children before the main process forks again. */
static int
accept_or_stay(int fd, enum listener kind, __SOCKADDR_ARG addr, socklen_t *addr_len)
{
    const struct admission_page *page = admission_page();
    struct pollfd backlog = {.fd = fd, .events = POLLIN};

    for (;;) {
        const int accepted = full_may_accept(kind) ? accept4(fd, addr, addr_len, 0) : -1;
        const int why = errno;
        const int64_t released_ms = preload_now_ms() - page->held_until;
        const bool lacks_forks =
            page->uses_backlog && released_ms >= 0 && released_ms < NO_FORKS_MS;

        if (accepted >= 0 || why != EAGAIN || kind != LISTENER_TCP || !lacks_forks) {
            errno = why;
            return accepted;
        }
        full_leave();
        (void)poll(&backlog, 1, (int)(NO_FORKS_MS - released_ms));
    }
}

/* All idle children race for each client. Those with a cache get a head start, or a client would
 * rarely meet one, and every child would come to hold connections. */
int
client_accept(int fd, enum listener kind, __SOCKADDR_ARG addr, socklen_t *addr_len)
{
    int accepted;

    if (kind == LISTENER_OTHER) {
        accepted = accept4(fd, addr, addr_len, 0);
        client.accepted = accepted < 0 ? 0 : preload_inode(accepted);
        if (accepted >= 0) {
            tcp_keep_alive(accepted);
            (void)setsockopt(accepted, IPPROTO_TCP, TCP_KEEPCNT, &(int){PCP_PROBES}, sizeof(int));
        }
        return accepted;
    }
    client.listener = fd;
    if (cache_is_empty()) {
        (void)usleep(HEAD_START_US);
    }
    accepted = accept_or_stay(fd, kind, addr, addr_len);
    if (accepted >= 0) {
        client.accepted = preload_inode(accepted);
        tcp_keep_alive(accepted);
        tcp_watch(accepted);
        cache_offer();
        if (!frontend_open(accepted) || !full_admit(accepted, kind)) {
            frontend_close();
            (void)close(accepted);
            errno = EAGAIN;
            return -1;
        }
        note_progress();
    }
    return accepted;
}
