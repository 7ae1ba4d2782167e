/*
 * Bounds the reuse of a server connection. No server checks a login to a cached one, so it is given
 * to a new client only while the server's own check is recent. That covers whatever has changed
 * since, be it a role, pg_hba.conf or the date, and needs no word from anybody.
 *
 * Pgpool's settings limit only how long a connection lies idle, so a busy one would stay for ever.
 */
#include "tools/hapool/pgpool/preload.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define REUSE_MS 4000 /* DROP DATABASE waits 5 s for sessions to end */
#define LOGIN_MS 500  /* so long a client that was accepted in time may take to log in */
#define HEAD_START_US 2000
#define SERVERS_MAX 256 /* twice as many as Pgpool can have */

/* With max_pool = 1, all connections of a child belong to one login. */
static struct {
    SSL *servers[SERVERS_MAX];
    unsigned n;
    int64_t until;
    unsigned n_resets; /* DISCARD ALL was sent so often more than it has succeeded */
    int listener;      /* 0 = this process has accepted nobody */
    bool is_offered;   /* a client has come, and Pgpool has not yet looked at the connections */
} cache;

static int64_t
now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_BOOTTIME, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void
forget_all(void)
{
    memset(&cache, 0, sizeof cache);
}

__attribute__((constructor)) static void
begin(void)
{
    (void)pthread_atfork(NULL, NULL, forget_all);
}

void
cache_add(SSL *ssl)
{
    if (cache.n == 0) {
        cache.until = now_ms() + REUSE_MS;
        cache.n_resets = 0;
    }
    if (cache.n < SERVERS_MAX) {
        cache.servers[cache.n++] = ssl;
    }
    cache.is_offered = false;
}

void
cache_forget(const SSL *ssl)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i] == ssl) {
            cache.servers[i] = cache.servers[--cache.n];
        }
    }
}

void
cache_expire(void)
{
    cache.until = 0;
}

/* On reuse Pgpool puts the name between quotes as it is, in a statement of at most 1 kB. */
static bool
has_odd_name(const char *startup, size_t n)
{
    static const char KEY[] = "application_name";
    const char *key = memmem(startup, n, KEY, sizeof KEY);
    const size_t rest = key == NULL ? 0 : n - (size_t)(key - startup);

    return key != NULL &&
           (rest > 900 || memchr(key, '\'', rest) != NULL || memchr(key, '\\', rest) != NULL);
}

/* Pgpool 4.3 keeps a connection whose reset has failed, say by the client's statement_timeout. */
void
cache_on_write(const char *bytes, size_t n)
{
    static const char RESET[] = "Q\0\0\0\020DISCARD ALL";

    if (n > 0 && bytes[0] == 0 && has_odd_name(bytes, n)) {
        cache_expire();
    }
    if (n >= sizeof RESET && memcmp(bytes + n - sizeof RESET, RESET, sizeof RESET) == 0) {
        cache.n_resets++;
    }
}

void
cache_on_read(const char *bytes, size_t n)
{
    static const char DONE[] = "C\0\0\0\020DISCARD ALL";

    if (cache.n_resets > 0 && memmem(bytes, n, DONE, sizeof DONE) != NULL) {
        cache.n_resets--;
    }
}

static bool
has_server(const fd_set *set)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (FD_ISSET(SSL_get_fd(cache.servers[i]), set)) {
            return true;
        }
    }
    return false;
}

/* A child that waits for a client ends with its cache, as it does after child_life_time. Right
 * before Pgpool reuses connections it looks whether one is readable, and then makes new ones. */
EXPORTED int
select(int nfds,
       fd_set *restrict readfds,
       fd_set *restrict writefds,
       fd_set *restrict exceptfds,
       struct timeval *restrict timeout)
{
    static int (*call)(int, fd_set *, fd_set *, fd_set *, struct timeval *);
    const bool has_cache = cache.n > 0 && cache.listener != 0 && readfds != NULL;

    preload_find("select", (void *)&call);
    if (has_cache && FD_ISSET(cache.listener, readfds)) {
        const int64_t left = cache.until - now_ms();
        struct timeval rest = {.tv_sec = left / 1000, .tv_usec = left % 1000 * 1000};

        if (left <= 0 || cache.n_resets > 0) {
            exit(EXIT_AND_RESTART);
        }
        if (timeout == NULL || timeout->tv_sec > rest.tv_sec) {
            return call(nfds, readfds, writefds, exceptfds, &rest);
        }
    } else if (has_cache && cache.is_offered && has_server(readfds)) {
        cache.is_offered = false;
        for (unsigned i = 0; i < cache.n && now_ms() > cache.until + LOGIN_MS; i++) {
            (void)shutdown(SSL_get_fd(cache.servers[i]), SHUT_RD);
        }
    }
    return call(nfds, readfds, writefds, exceptfds, timeout);
}

/* All idle children race for each client. Those with a cache get a head start, or a client would
 * rarely meet one, and every child would come to hold connections. */
EXPORTED int
accept(int fd, __SOCKADDR_ARG addr, socklen_t *restrict addr_len)
{
    cache.listener = fd;
    cache.is_offered = true;
    if (cache.n == 0) {
        (void)usleep(HEAD_START_US);
    }
    return accept4(fd, addr, addr_len, 0);
}
