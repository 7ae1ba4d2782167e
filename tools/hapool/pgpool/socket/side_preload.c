#include "tools/hapool/pgpool/socket/side_preload.h"

#include <errno.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

#include "tools/hapool/pgpool/preload.h"

int
openssl_read(SSL *ssl, void *buf, int n)
{
    static int (*call)(SSL *, void *, int);

    preload_find("SSL_read", (void *)&call);
    return call(ssl, buf, n);
}

int
openssl_write(SSL *ssl, const void *buf, int n)
{
    static int (*call)(SSL *, const void *, int);

    preload_find("SSL_write", (void *)&call);
    return call(ssl, buf, n);
}

int
openssl_pending(const SSL *ssl)
{
    static int (*call)(const SSL *);

    preload_find("SSL_pending", (void *)&call);
    return call(ssl);
}

void
openssl_free(SSL *ssl)
{
    static void (*call)(SSL *);

    preload_find("SSL_free", (void *)&call);
    call(ssl);
}

void
side_open(struct side *s, int fd, SSL *ssl)
{
    /* An unused buffer stays untouched, so an idle child takes no memory for it. */
    explicit_bzero(s, s->is_used ? sizeof *s : offsetof(struct side, buffer));
    s->fd = fd;
    s->ssl = ssl;
}

/* The event that a call with this result waits for; 0 if the call has failed for good. */
static short
awaited_event(const struct side *s, ssize_t result, short usual)
{
    if (s->ssl == NULL) {
        return (short)(result < 0 && (errno == EAGAIN || errno == EINTR) ? usual : 0);
    }
    const int why = SSL_get_error(s->ssl, (int)result);

    ERR_clear_error();
    return (short)(why == SSL_ERROR_WANT_READ ? POLLIN : why == SSL_ERROR_WANT_WRITE ? POLLOUT : 0);
}

size_t
side_receive(struct side *s, void *buf, size_t n)
{
    const ssize_t got = s->ssl != NULL ? openssl_read(s->ssl, buf, (int)n) : recv(s->fd, buf, n, 0);

    if (got > 0) {
        s->read_needs = 0;
        return (size_t)got;
    }
    s->read_needs = awaited_event(s, got, POLLIN);
    s->has_ended = s->read_needs == 0;
    return 0;
}

size_t
side_send(struct side *s, const void *bytes, size_t n)
{
    const ssize_t sent =
        s->ssl != NULL ? openssl_write(s->ssl, bytes, (int)n) : send(s->fd, bytes, n, MSG_NOSIGNAL);

    if (sent > 0) {
        s->write_needs = 0;
        return (size_t)sent;
    }
    s->write_needs = awaited_event(s, sent, POLLOUT);
    s->is_deaf = s->write_needs == 0;
    return 0;
}

void
side_fill(struct side *s)
{
    memmove(s->buffer, side_bytes(s), s->n);
    s->first = 0;
    s->is_used = true;
    s->n += side_receive(s, s->buffer + s->n, sizeof s->buffer - s->n);
}

bool
side_has_more(const struct side *s)
{
    return s->ssl != NULL && s->read_needs == 0 && !s->has_ended && SSL_has_pending(s->ssl) == 1;
}
