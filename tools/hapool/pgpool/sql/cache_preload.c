/*
 * Bounds the reuse of a server connection. No server checks a login to a cached one, so it is given
 * to a new client only while the server's own check is recent. login_preload.c also asks the server
 * what has changed since; this bound holds where a server cannot say, and lets DROP DATABASE pass.
 *
 * Pgpool's settings limit only how long a connection lies idle, so a busy one would stay for ever.
 */
#include "tools/hapool/pgpool/preload.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>

#define REUSE_MS 4000   /* DROP DATABASE waits 5 s for sessions to end */
#define LOGIN_MS 500    /* so long a client that was accepted in time may take to log in */
#define SERVERS_MAX 256 /* twice as many as Pgpool can have */

struct server {
    SSL *ssl;
    int fd;
    struct conversation conversation;
    bool has_started;    /* the startup packet, or its beginning, was sent */
    bool has_greeted;    /* greeting_preload.c is done with the connection */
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
        cache.servers[cache.n] = (struct server){.ssl = ssl, .fd = SSL_get_fd(ssl)};
        conversation_begin(&cache.servers[cache.n++].conversation);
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

/* Pgpool 4.6 would find an ended connection too, but then sleeps for a second. */
void
cache_expire_lost(void)
{
    bool is_lost = cache.until - REUSE_MS <= admission_page()->held_until || admission_is_astray();

    for (unsigned i = 0; i < cache.n; i++) {
        is_lost |= poll(&(struct pollfd){.fd = cache.servers[i].fd, .events = POLLIN}, 1, 0) > 0;
    }
    if (is_lost) {
        cache_expire();
    }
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

void
cache_on_write(const SSL *ssl, const uint8_t *bytes, size_t n)
{
    static const char ABORT[] = "Q\0\0\0\012ABORT";
    static const char DISCARD[] = "Q\0\0\0\020DISCARD ALL";
    struct server *server = find_server(ssl);

    if (server == NULL) {
        return;
    }
    if (!server->has_started && (n < MESSAGE_HEAD_SIZE || has_odd_name((const char *)bytes, n))) {
        cache_expire(); /* Pgpool writes the length of a very long packet by itself */
    }
    server->has_started = true;
    while (n > 0) {
        const bool was_sync_due = server->conversation.needs_sync || server->is_reset_early;
        const uint8_t *message = server->conversation.requests.start;

        if (conversation_take_request(&server->conversation, &bytes, &n)) {
            server->is_reset_early =
                was_sync_due && (memcmp(message, DISCARD, sizeof DISCARD) == 0 ||
                                 memcmp(message, ABORT, sizeof ABORT) == 0);
        }
    }
}

void
cache_on_read(const SSL *ssl, const uint8_t *bytes, size_t n)
{
    struct server *server = find_server(ssl);

    while (server != NULL && n > 0) {
        (void)conversation_take_answer(&server->conversation, &bytes, &n);
    }
}

void
cache_begin_session(void)
{
    for (unsigned i = 0; i < cache.n; i++) {
        cache.servers[i].conversation.needs_reset = false;
    }
}

struct conversation *
cache_conversation(const SSL *ssl)
{
    struct server *server = find_server(ssl);

    return server == NULL ? NULL : &server->conversation;
}

SSL *
cache_server(unsigned i)
{
    return i < cache.n ? cache.servers[i].ssl : NULL;
}

SSL *
cache_only_server(void)
{
    return cache.n == 1 ? cache.servers[0].ssl : NULL;
}

bool
cache_are_idle(const fd_set *set)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (FD_ISSET(cache.servers[i].fd, set) &&
            !conversation_is_idle(&cache.servers[i].conversation)) {
            return false;
        }
    }
    return true;
}

bool
cache_has_failed_transaction(void)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].conversation.status == 'E') {
            return true;
        }
    }
    return false;
}

bool
cache_has_transaction(void)
{
    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].conversation.status != 'I') {
            return true;
        }
    }
    return false;
}

/* A ROLLBACK would make the session wait for a standby, which may be frozen. */
bool
cache_end_other_transactions(const SSL *kept)
{
    bool has_ended_any = false;

    for (unsigned i = 0; i < cache.n; i++) {
        if (cache.servers[i].ssl != kept && cache.servers[i].conversation.status != 'I') {
            (void)shutdown(cache.servers[i].fd, SHUT_RDWR);
            has_ended_any = true;
        }
    }
    return has_ended_any;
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
        if (!conversation_is_clean(&cache.servers[i].conversation)) {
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
