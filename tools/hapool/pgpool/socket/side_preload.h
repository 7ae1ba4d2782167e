/*
 * side_preload.h - one side of a session: a socket, its TLS, and what has been read from it.
 *
 * The functions wait if the socket blocks. They never come back through the replaced calls.
 */
#ifndef HA_HAPOOL_PGPOOL_SIDE_PRELOAD_H
#define HA_HAPOOL_PGPOOL_SIDE_PRELOAD_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define SIDE_BYTES 32768

struct side {
    int fd;
    SSL *ssl;          /* NULL = without TLS */
    bool has_ended;    /* nothing more can be read */
    bool is_deaf;      /* nothing more can be written */
    bool is_used;      /* `buffer` has had bytes */
    short read_needs;  /* the event of poll() that an unfinished read waits for, or 0 */
    short write_needs; /* the same for a write; TLS can need either event for both */
    size_t first;      /* in `buffer`, of the n bytes that are not consumed */
    size_t n;
    uint8_t buffer[SIDE_BYTES];
};

/* OpenSSL's own SSL_read(), SSL_write(), SSL_pending() and SSL_free(). */
int openssl_read(SSL *ssl, void *buf, int n);
int openssl_write(SSL *ssl, const void *buf, int n);
int openssl_pending(const SSL *ssl);
void openssl_free(SSL *ssl);

/* Also wipes what an earlier session has left. */
void side_open(struct side *s, int fd, SSL *ssl);

/* The number of bytes. After 0, `has_ended` and `is_deaf` say whether to try again; a write must
 * then be repeated with the same bytes. */
size_t side_receive(struct side *s, void *buf, size_t n);
size_t side_send(struct side *s, const void *bytes, size_t n);

/* Appends what has arrived to the buffer, which must not be full. */
void side_fill(struct side *s);

/* OpenSSL holds bytes for side_fill() of which poll() knows nothing. */
bool side_has_more(const struct side *s);

static inline uint8_t *
side_bytes(struct side *s)
{
    return s->buffer + s->first;
}

static inline void
side_consume(struct side *s, size_t n)
{
    s->first += n;
    s->n -= n;
}

#endif
