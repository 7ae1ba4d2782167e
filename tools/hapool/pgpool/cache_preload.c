/*
 * Bounds the reuse of a server connection. No server checks a login to a cached one, so it is given
 * to a new client only while the server's own check is recent. That covers whatever has changed
 * since, be it a role, pg_hba.conf or the date, and needs no word from anybody.
 */
#include "tools/hapool/pgpool/preload.h"

#include <openssl/err.h>
#include <signal.h>
#include <stdint.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define REUSE_MS 4000
#define HEAD_START_US 2000
#define SERVERS_MAX 256 /* twice as many as Pgpool can have */

static struct {
    SSL *ssl;
    int64_t since;
} servers[SERVERS_MAX];
static unsigned n_servers;

static int64_t
now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_BOOTTIME, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

void
cache_add(SSL *ssl)
{
    if (n_servers < SERVERS_MAX) {
        servers[n_servers].ssl = ssl;
        servers[n_servers++].since = now_ms();
    }
}

void
cache_forget(const SSL *ssl)
{
    for (unsigned i = 0; i < n_servers; i++) {
        if (servers[i].ssl == ssl) {
            servers[i] = servers[--n_servers];
        }
    }
}

/* Pgpool frees them in the handler of a signal, too. */
void
cache_close(void)
{
    static const char TERMINATE[] = {'X', 0, 0, 0, 4};
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)sigprocmask(SIG_BLOCK, &all, &before);
    for (; n_servers > 0; n_servers--) {
        SSL *ssl = servers[n_servers - 1].ssl;

        (void)SSL_write(ssl, TERMINATE, sizeof TERMINATE);
        (void)shutdown(SSL_get_fd(ssl), SHUT_RDWR);
    }
    ERR_clear_error(); /* or Pgpool would take it for one of its next call */
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
}

/* All idle children race for each client. Those with a cache get a head start, or a client would
 * rarely meet one, and every child would come to hold connections. */
EXPORTED int
accept(int fd, __SOCKADDR_ARG addr, socklen_t *restrict addr_len)
{
    for (unsigned i = 0; i < n_servers; i++) {
        if (now_ms() - servers[i].since > REUSE_MS) {
            cache_close();
        }
    }
    if (n_servers == 0) {
        (void)usleep(HEAD_START_US);
    }
    return accept4(fd, addr, addr_len, 0);
}
