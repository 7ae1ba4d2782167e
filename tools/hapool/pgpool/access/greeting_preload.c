/*
 * What a server says between the startup packet and its BackendKeyData. Pgpool reads that one
 * message at a time, and never sees two kinds:
 *
 * - A notice is dropped. Pgpool 4.6 would end the login, so a warning about a collation's version
 *   would lock every client out.
 * - An error goes to the client. Pgpool's own error names no cause.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "tools/hapool/watch_preload.h"

#define HEAD 5 /* of a message: its type and its length */

static int
read_server(bool is_peeking, SSL *ssl, void *buf, size_t size)
{
    static int (*peek)(SSL *, void *, int);
    int n;

    preload_find("SSL_peek", (void *)&peek);
    do {
        errno = 0;
        n = (is_peeking ? peek : openssl_read)(ssl, buf, (int)size);
    } while (client_should_retry(n));
    return n;
}

/* Drops it unless it is for the client. False if the connection ends first. */
static bool
take_message(SSL *ssl, size_t size, bool is_for_client)
{
    uint8_t part[4096];

    for (int n; size > 0; size -= (size_t)n) {
        n = read_server(false, ssl, part, MIN(size, sizeof part));
        if (n <= 0) {
            return false;
        }
        if (is_for_client) {
            frontend_write(part, (size_t)n);
        }
    }
    return true;
}

/* The size of the next message for Pgpool, or 0 if no further message needs a look. */
static size_t
find_next_message(SSL *ssl)
{
    uint8_t head[HEAD];

    while (read_server(true, ssl, head, HEAD) == HEAD && head[0] != 'K') {
        const size_t size = MAX(HEAD, 1 + preload_number_at(head + 1));

        if (head[0] == 'E' && watch_is_logging_in(frontend.fd)) {
            (void)take_message(ssl, size, true);
            exit(EXIT_AND_RESTART);
        }
        if (head[0] != 'N') {
            return size;
        }
        if (!take_message(ssl, size, false)) {
            break;
        }
    }
    return 0;
}

int
greeting_read(SSL *ssl, void *buf, int num)
{
    static const uint8_t ADMITTED[] = {'R', 0, 0, 0, 8, 0, 0, 0, AUTH_OK};

    /* Pgpool reads each server once before it tells the client. */
    if (login_is_ours()) {
        talk_require(cache_is_greeting(ssl) && (size_t)num >= sizeof ADMITTED);
        login_at_server(ssl);
        memcpy(buf, ADMITTED, sizeof ADMITTED);
        return sizeof ADMITTED;
    }
    const size_t size = cache_is_greeting(ssl) ? find_next_message(ssl) : 0;
    const int n = read_server(false, ssl, buf, size > 0 ? MIN(size, (size_t)num) : (size_t)num);

    if ((size_t)n != size || size == 0) {
        cache_end_greeting(ssl);
    }
    return n;
}
