/*
 * pgpool_tls.so, which hapool preloads into Pgpool-II. Here are three things that Pgpool has no
 * setting for (decision 23):
 *
 * - No session with a server begins without TLS. Pgpool goes on in clear text when the server
 *   declines TLS or fails verification, and then hands over its client's password on request.
 * - A server's certificate must name the address that Pgpool connected to.
 * - Clients get the certificate that is in the file now. Pgpool reads it at its start only.
 */
#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tools/hapool/pgpool/preload.h"
#include "tools/hapool/watch_preload.h"

#define LONG_STARTUP_LEAST 8000 /* Pgpool writes the length of so long a packet by itself */
#define LONG_STARTUP_MOST 10004

/* A length below 65536, then version 2 or 3 of the protocol. No TLS record begins with a zero. */
static bool
begins_startup_packet(const uint8_t *bytes, size_t n)
{
    if (n < 4 || bytes[0] != 0 || bytes[1] != 0) {
        return false;
    }
    if (n == 4) {
        const int length = bytes[2] << 8 | bytes[3];

        return length >= LONG_STARTUP_LEAST && length <= LONG_STARTUP_MOST;
    }
    return n >= 8 && bytes[4] == 0 && (bytes[5] == 2 || bytes[5] == 3);
}

/* Behind the read port, hapool relays from a Unix socket, and names the server in a link. */
static void
get_relayed(const char *directory, char address[NI_MAXHOST])
{
    char link[PATH_MAX];

    (void)snprintf(link, sizeof link, "%s/server.%d", directory, (int)getpid());
    const ssize_t len = readlink(link, address, NI_MAXHOST - 1);

    address[len > 0 ? len : 0] = 0;
}

/* False for a descriptor that cannot lead to a server. An unknown address is empty. */
static bool
get_peer(int fd, char address[NI_MAXHOST])
{
    const char *relayed = getenv("HAPOOL_RELAYED");
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof peer;

    if (getpeername(fd, (struct sockaddr *)&peer, &len) != 0) {
        return false;
    }
    if (peer.ss_family == AF_UNIX && relayed != NULL) {
        get_relayed(relayed, address);
        return true;
    }
    return peer.ss_family != AF_UNIX &&
           getnameinfo(
               (struct sockaddr *)&peer, len, address, NI_MAXHOST, NULL, 0, NI_NUMERICHOST) == 0;
}

/* Rows can look like a startup packet, so only a socket to a server without TLS is judged. */
EXPORTED ssize_t
write(int fd, const void *buf, size_t n)
{
    char address[NI_MAXHOST];

    if (begins_startup_packet(buf, n) && !client_is_accepted(fd) && !cache_has(fd) &&
        get_peer(fd, address)) {
        (void)fprintf(stderr,
                      "hapool: tls: refused the server %s: it has no TLS, or no valid certificate "
                      "for that address\n",
                      address);
        (void)shutdown(fd, SHUT_RDWR);
        errno = EPIPE;
        return -1;
    }
    watch_on_write(fd, false, buf, n);
    return syscall(SYS_write, fd, buf, n);
}

/* Exported by default: clang takes no attribute after glibc's fortified definition. */
ssize_t
read(int fd, void *buf, size_t nbytes)
{
    return watch_is_opening(fd) ? watch_read_opening(fd, buf, nbytes)
                                : syscall(SYS_read, fd, buf, nbytes);
}

static int
call_openssl(const char *name, SSL *ssl)
{
    int (*call)(SSL *) = NULL;

    preload_find(name, (void *)&call);
    return call != NULL && call(ssl) == 1 ? 1 : -1; /* Pgpool takes 0 for success */
}

EXPORTED int
SSL_connect(SSL *ssl) /* NOLINT(readability-identifier-naming): OpenSSL's name */
{
    char address[NI_MAXHOST];

    SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
    if (!get_peer(SSL_get_fd(ssl), address) ||
        X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), address) != 1) {
        return -1;
    }
    if (call_openssl("SSL_connect", ssl) != 1) {
        return -1;
    }
    cache_add(ssl);
    client_bound_waits(SSL_get_fd(ssl));
    return 1;
}

static bool
use_file(SSL *ssl, const char *path)
{
    SSL_certs_clear(ssl);
    return SSL_use_certificate_chain_file(ssl, path) == 1 &&
           SSL_use_PrivateKey_file(ssl, path, SSL_FILETYPE_PEM) == 1;
}

/* After a failed handshake Pgpool would go on in clear text, and `hostssl` would still match. */
EXPORTED int
SSL_accept(SSL *ssl) /* NOLINT(readability-identifier-naming): OpenSSL's name */
{
    const char *path = getenv("HAPOOL_PEM");

    if (path != NULL && !use_file(ssl, path)) {
        (void)use_file(ssl, path); /* it was replaced between the certificate and the key */
    }
    if (call_openssl("SSL_accept", ssl) != 1) {
        (void)shutdown(SSL_get_fd(ssl), SHUT_RDWR);
        return -1;
    }
    login_begin(ssl);
    return 1;
}
