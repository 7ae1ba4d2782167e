/*
 * Keepalives alone end only an idle session whose answers were all acknowledged. PostgreSQL does
 * not look at the socket while a statement runs, and the kernel retransmits for 15 minutes. So each
 * session checks its own socket on a timer.
 *
 * PostgreSQL's client_connection_check_interval would not do. It misses unacknowledged bytes, and
 * it ends the session of a client that has only shut down its sending side.
 */
#include "fence/ha_fence/process/vanished.h"

#include "postgres.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>

#include "libpq/auth.h"
#include "miscadmin.h"
#include "storage/latch.h"

#include "base/system/tcp_silence.h"
#include "fence/ha_fence/process/ticks.h"

#define TICK_SIGNAL (SIGRTMIN + 3)
#define TICK_NS 2000000000
#define QUIET_MS 1000 /* without a byte for the client */
#define RESET_MS 200  /* for the peer's answer; a later one is found at the next tick */

static ClientAuthentication_hook_type prev_authentication = NULL;

/* A peer that has closed its socket answers keepalives for another minute, but answers data with a
 * reset. So this sends one byte of urgent data, which a peer that still reads never sees in its
 * stream. A second such byte would put the first one into the stream. */
static bool
has_closed_both_ways(int fd)
{
    static bool has_asked = false;

    if (has_asked || send(fd, "", 1, MSG_OOB | MSG_DONTWAIT | MSG_NOSIGNAL) != 1) {
        return false;
    }
    has_asked = true;
    return poll(&(struct pollfd){.fd = fd}, 1, RESET_MS) == 1;
}

static bool
has_vanished(int fd)
{
    struct tcp_info info = {0};

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) != 0) {
        return false;
    }
    return info.tcpi_state == TCP_CLOSE || tcp_is_peer_lost(fd, &info) ||
           (info.tcpi_state == TCP_CLOSE_WAIT && info.tcpi_last_data_sent >= QUIET_MS &&
            has_closed_both_ways(fd));
}

/* Unlike a termination, this lets a commit continue to wait for its standbys, so that nobody sees
 * the commit before they have it. */
static void
on_tick(int signum)
{
    const int saved_errno = errno;

    (void)signum;
    if (has_vanished(MyProcPort->sock)) {
        (void)shutdown(MyProcPort->sock, SHUT_RDWR);
        ClientConnectionLost = true;
        InterruptPending = true;
        SetLatch(MyLatch);
    }
    errno = saved_errno;
}

static void
vanished_authentication(Port *port, int status)
{
    if (prev_authentication != NULL) {
        prev_authentication(port, status);
    }
    if (status == STATUS_OK && port->raddr.addr.ss_family != AF_UNIX) {
        tcp_probe_often(port->sock);
        fence_ticks_start(CLOCK_MONOTONIC, TICK_SIGNAL, on_tick, TICK_NS);
    }
}

void
fence_init_vanished(void)
{
    prev_authentication = ClientAuthentication_hook;
    ClientAuthentication_hook = vanished_authentication;
}
