/*
 * preload.h - what the parts of pgpool_tls.so share (decision 23).
 *
 * The library runs in each of Pgpool's processes, which have one thread and one client at a time.
 */
#ifndef HA_HAPOOL_PGPOOL_PRELOAD_H
#define HA_HAPOOL_PGPOOL_PRELOAD_H

#include <dlfcn.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/select.h>
#include <time.h>

#define EXPORTED __attribute__((visibility("default")))

#define EXIT_AND_RESTART 1 /* Pgpool starts another child in the place of this one */
#define PGPOOL_FULL "Sorry, too many clients already" /* PostgreSQL's begins in lower case */

/* From hapool: the clients' port, the number of sessions, and the longest wait for one in ms. */
#define QUEUE_VARIABLE "HAPOOL_QUEUE"
#define QUEUE_FORMAT "%u,%u,%u"

enum listener { LISTENER_OTHER = 0 /* PCP's */, LISTENER_LOCAL, LISTENER_TCP };

static inline int64_t
preload_now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_BOOTTIME, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static inline size_t
preload_number_at(const uint8_t *at)
{
    return (size_t)at[0] << 24 | (size_t)at[1] << 16 | (size_t)at[2] << 8 | at[3];
}

/* Stores in `*call`, once, the function of that name that the library hides. */
static inline void
preload_find(const char *name, void *call)
{
    const void *found;

    memcpy(&found, call, sizeof found); /* ISO C has no cast between data and a function */
    found = found != NULL ? found : dlsym(RTLD_NEXT, name);
    memcpy(call, &found, sizeof found);
}

/* cache_preload.c: the connections of this process to servers. Between two clients they are its
 * cache, which no further client gets once it has expired. */
void cache_add(SSL *ssl);
void cache_forget(const SSL *ssl);
bool cache_is_greeting(const SSL *ssl);
void cache_end_greeting(const SSL *ssl);
void cache_expire(void);
void cache_on_write(const SSL *ssl, const char *bytes, size_t n);
void cache_on_read(const SSL *ssl, const char *bytes, size_t n);
bool cache_is_empty(void);
bool cache_has(int fd);
bool cache_has_any(const fd_set *set);
bool cache_is_reset_early(void); /* the client has sent Terminate where a Sync was due */
int64_t cache_ms_left(void);     /* for reuse */
void cache_shut(int how);
void cache_offer(void);            /* a client has come */
void cache_close_if_expired(void); /* unless Pgpool has given the connections to that client */
void cache_on_select(void);

/* client_preload.c: this process has accepted the socket, so no server is at its other end. */
bool client_is_accepted(int fd);
bool client_is_logging_in(void);
ssize_t client_write(const void *bytes, size_t n); /* without TLS */

/* client_preload.c: makes reads and writes on a server's socket time out. The second function takes
 * the result of each, and does not return if the client has left. */
void client_bound_waits(int server);
bool client_should_retry(int result);

/* What a client has sent first. */
enum opening {
    OPENING_OTHER = 0, /* a login, or nothing yet */
    OPENING_TLS,
    OPENING_CANCEL, /* a cancel request that Pgpool must read */
    OPENING_DONE,   /* one that has been dealt with */
};

/* cancel_preload.c: both pass a cancel request on. The second takes the first bytes inside TLS,
 * before Pgpool sees them; false if they are something else. */
enum opening cancel_peek(int fd);
bool cancel_in_tls(uint8_t *bytes, int n);

/* login_preload.c: a client has finished its handshake. */
void login_begin(SSL *ssl);

/* greeting_preload.c: like SSL_read() from a server. Does not return if the server refuses the
 * client's login. */
typedef void (*greeting_tell_fn)(const void *bytes, int n);
int greeting_read(SSL *ssl, void *buf, int num, greeting_tell_fn tell_client);

/* full_preload.c, in this order. full_admit() waits for a session, and does not return from a
 * refusal; false if it has dealt with the client. Inside TLS there may be a cancel request, which
 * needs no session, so such a client waits in full_admit_tls(). full_leave() gives back what the
 * others have taken. */
enum listener full_listener_kind(int fd);
bool full_may_accept(int listener, enum listener kind);
bool full_admit(int fd, enum listener kind);
void full_admit_tls(SSL *ssl);
void full_leave(void);

#endif
