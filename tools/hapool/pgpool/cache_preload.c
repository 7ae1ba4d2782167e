/*
 * Bounds the reuse of a server connection. No server checks a login to a cached one, so it is given
 * to a new client only while the server's own check is recent. That covers whatever has changed
 * since, be it a role, pg_hba.conf or the date, and needs no word from anybody.
 *
 * Pgpool's settings limit only how long a connection lies idle, so a busy one would stay for ever.
 */
#include "tools/hapool/pgpool/preload.h"

#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#define REUSE_MS 4000   /* DROP DATABASE waits 5 s for sessions to end */
#define LOGIN_MS 500    /* so long a client that was accepted in time may take to log in */
#define SERVERS_MAX 256 /* twice as many as Pgpool can have */
#define HEAD 5          /* of a message: its type and its length */

/* One direction of a connection, followed message by message: data may look like anything. */
struct stream {
    uint8_t start[24]; /* of the current message */
    size_t at;         /* so many of its bytes have passed */
};

struct server {
    SSL *ssl;
    int fd;
    struct stream out;
    struct stream in;
    bool has_started;    /* the startup packet, or its beginning, was sent */
    bool has_greeted;    /* greeting_preload.c is done with the connection */
    bool needs_sync;     /* messages of the extended protocol were the last ones sent */
    bool is_resetting;   /* DISCARD ALL was sent, and has not succeeded */
    bool is_reset_early; /* the last messages sent are Pgpool's reset, in the place of a Sync */
};

/* With max_pool = 1, all connections of a child belong to one login. */
static struct {
    unsigned n;
    int64_t until;
    bool is_offered; /* a client has come, and Pgpool has not yet looked at the connections */
    struct server servers[SERVERS_MAX];
} cache;

static void
forget_all(void)
{
    cache.n = 0;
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
        cache.until = preload_now_ms() + REUSE_MS;
    }
    if (cache.n < SERVERS_MAX) {
        /* The startup packet has no type. */
        cache.servers[cache.n++] = (struct server){.ssl = ssl, .fd = SSL_get_fd(ssl), .out.at = 1};
    }
    cache.is_offered = false;
}

static struct server *
find_server(const SSL *ssl)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].ssl == ssl) {
            return &cache.servers[i];
        }
    }
    return NULL;
}

void
cache_forget(const SSL *ssl)
{
    struct server *server = find_server(ssl);

    if (server != NULL) {
        *server = cache.servers[--cache.n];
    }
}

bool
cache_is_greeting(const SSL *ssl)
{
    const struct server *server = find_server(ssl);

    return server != NULL && !server->has_greeted;
}

void
cache_end_greeting(const SSL *ssl)
{
    struct server *server = find_server(ssl);

    if (server != NULL) {
        server->has_greeted = true;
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

/* The size of the current message, as far as it is known. */
static size_t
size_of(const struct stream *s)
{
    return s->at < HEAD ? HEAD : MAX(HEAD, 1 + preload_number_at(s->start + 1));
}

/* Consumes bytes up to the end of a message. False if the bytes end first. */
static bool
next_message(struct stream *s, const char **bytes, size_t *n)
{
    while (*n > 0) {
        const size_t taken = MIN(*n, size_of(s) - s->at);

        if (s->at < sizeof s->start) {
            memcpy(s->start + s->at, *bytes, MIN(taken, sizeof s->start - s->at));
        }
        s->at += taken;
        *bytes += taken;
        *n -= taken;
        if (s->at == size_of(s)) {
            s->at = 0;
            return true;
        }
    }
    return false;
}

void
cache_on_write(const SSL *ssl, const char *bytes, size_t n)
{
    static const char ABORT[] = "Q\0\0\0\012ABORT";
    static const char DISCARD[] = "Q\0\0\0\020DISCARD ALL";
    struct server *server = find_server(ssl);

    if (server == NULL) {
        return;
    }
    if (!server->has_started && (n < HEAD || has_odd_name(bytes, n))) {
        cache_expire(); /* Pgpool writes the length of a very long packet by itself */
    }
    server->has_started = true;
    while (next_message(&server->out, &bytes, &n)) {
        const uint8_t *message = server->out.start;
        const bool is_discard = memcmp(message, DISCARD, sizeof DISCARD) == 0;
        const bool is_reset = is_discard || memcmp(message, ABORT, sizeof ABORT) == 0;

        server->is_resetting |= is_discard;
        server->is_reset_early = is_reset && server->needs_sync;
        if (!is_reset && message[0] != 'H') {
            server->needs_sync = message[0] != 0 && strchr("PBDEC", message[0]) != NULL;
        }
    }
}

void
cache_on_read(const SSL *ssl, const char *bytes, size_t n)
{
    static const char DONE[] = "C\0\0\0\020DISCARD ALL";
    struct server *server = find_server(ssl);

    while (server != NULL && next_message(&server->in, &bytes, &n)) {
        if (server->is_resetting && memcmp(server->in.start, DONE, sizeof DONE) == 0) {
            server->is_resetting = false;
        }
    }
}

bool
cache_is_empty(void)
{
    return cache.n == 0;
}

bool
cache_has(int fd)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].fd == fd) {
            return true;
        }
    }
    return false;
}

bool
cache_has_any(const fd_set *set)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (FD_ISSET(cache.servers[i].fd, set)) {
            return true;
        }
    }
    return false;
}

bool
cache_is_reset_early(void)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].is_reset_early) {
            return true;
        }
    }
    return false;
}

/* Pgpool 4.3 keeps a connection whose reset has failed, say by the client's statement_timeout. */
int64_t
cache_ms_left(void)
{
    const int64_t left = cache.until - preload_now_ms();

    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].is_resetting || cache.servers[i].needs_sync) {
            return 0;
        }
    }
    return MAX(left, 0);
}

void
cache_shut(int how)
{
    for (unsigned i = 0; i < cache.n; i++) {
        (void)shutdown(cache.servers[i].fd, how);
    }
}

void
cache_offer(void)
{
    cache.is_offered = true;
}

/* SIGUSR1 is how Pgpool's children ask each other to close idle connections, for DROP DATABASE. */
void
cache_close_if_expired(void)
{
    if (cache.is_offered && cache.n > 0 && cache_ms_left() == 0) {
        (void)raise(SIGUSR1);
    }
}

/* Right before Pgpool reuses connections it looks whether one is readable, and then makes new ones.
 * Version 4.6 sleeps for a second in between, so this is only the last resort. */
void
cache_on_select(void)
{
    if (cache.is_offered && preload_now_ms() > cache.until + LOGIN_MS) {
        cache_shut(SHUT_RD);
    }
    cache.is_offered = false;
}
