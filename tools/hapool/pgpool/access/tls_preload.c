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
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tools/hapool/pgpool/preload.h"
#include "tools/hapool/pgpool/standby/request.h"

#define LONG_STARTUP_LEAST 8000 /* Pgpool writes the length of so long a packet by itself */
#define LONG_STARTUP_MOST 10004

/* A length below 65536, then version 2 or 3 of the protocol. No TLS record begins with a zero. */
bool
tls_begins_startup_packet(const uint8_t *bytes, size_t n)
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

bool
tls_refuse_server(int fd)
{
    char address[NI_MAXHOST];

    if (!get_peer(fd, address)) {
        return false;
    }
    (void)fprintf(stderr,
                  "hapool: tls: refused the server %s: it has no TLS, or no valid certificate for "
                  "that address. Clients cannot use that server through this gateway. To check the "
                  "certificates, run: hactl doctor\n",
                  address);
    (void)shutdown(fd, SHUT_RDWR);
    return true;
}

static bool
call_openssl(const char *name, SSL *ssl)
{
    int (*call)(SSL *) = NULL;

    preload_find(name, (void *)&call);
    return call != NULL && call(ssl) == 1;
}

bool
tls_connect(SSL *ssl)
{
    char address[NI_MAXHOST];

    SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
    if (!get_peer(SSL_get_fd(ssl), address) ||
        X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), address) != 1) {
        return false;
    }
    return call_openssl("SSL_connect", ssl);
}

/* OpenSSL is slow to parse a key, so each version of the file is parsed once. Returns what
 * holds the last good version, or NULL. */
static SSL_CTX *
read_certificate(void)
{
    static SSL_CTX *parsed;
    static struct stat version;
    const char *path = getenv("HAPOOL_PEM");
    struct stat now;

    if (path == NULL || stat(path, &now) != 0 ||
        (now.st_ino == version.st_ino && now.st_mtim.tv_sec == version.st_mtim.tv_sec &&
         now.st_mtim.tv_nsec == version.st_mtim.tv_nsec)) {
        return parsed;
    }
    SSL_CTX *next = SSL_CTX_new(TLS_server_method());

    if (next != NULL && SSL_CTX_use_certificate_chain_file(next, path) == 1 &&
        SSL_CTX_use_PrivateKey_file(next, path, SSL_FILETYPE_PEM) == 1 &&
        SSL_CTX_check_private_key(next) == 1) {
        SSL_CTX_free(parsed);
        parsed = next;
        version = now;
    } else { /* the file was replaced between the certificate and the key */
        SSL_CTX_free(next);
        ERR_clear_error();
    }
    return parsed;
}

/* Many children serve only one client, so the main process parses for them. */
static void
prepare_fork(void)
{
    (void)read_certificate();
}

__attribute__((constructor)) static void
begin(void)
{
    (void)pthread_atfork(prepare_fork, NULL, NULL);
}

static void
use_certificate(SSL *ssl)
{
    SSL_CTX *parsed = read_certificate();
    STACK_OF(X509) *chain = NULL;

    if (parsed != NULL && SSL_CTX_get0_chain_certs(parsed, &chain) == 1) {
        SSL_certs_clear(ssl);
        (void)SSL_use_cert_and_key(
            ssl, SSL_CTX_get0_certificate(parsed), SSL_CTX_get0_privatekey(parsed), chain, 1);
    }
}

bool
tls_is_direct(void)
{
    uint8_t first = 0;

    return frontend.ssl == NULL &&
           TEMP_FAILURE_RETRY(recv(frontend.fd, &first, 1, MSG_PEEK)) == 1 &&
           first == TLS_HANDSHAKE;
}

/* ALPN: each of the client's offers begins with its length. */
static int
choose_protocol(
    SSL *ssl, const uint8_t **chosen, uint8_t *len, const uint8_t *offers, unsigned n, void *data)
{
    static const uint8_t OURS[] = "\012postgresql";

    (void)ssl;
    (void)data;
    for (unsigned at = 0; at + sizeof OURS - 1 <= n; at += 1U + offers[at]) {
        if (memcmp(offers + at, OURS, sizeof OURS - 1) == 0) {
            *chosen = OURS + 1;
            *len = OURS[0];
            return SSL_TLSEXT_ERR_OK;
        }
    }
    return SSL_TLSEXT_ERR_NOACK;
}

/* As at PostgreSQL, direct TLS needs ALPN, so that a client of another protocol is not misread. */
static bool
has_protocol(const SSL *ssl)
{
    const uint8_t *name;
    unsigned len;

    SSL_get0_alpn_selected(ssl, &name, &len);
    return len > 0;
}

/* After a failed handshake Pgpool would go on in clear text, and `hostssl` would still match. */
bool
tls_accept(SSL *ssl, bool is_direct)
{
    use_certificate(ssl);
    SSL_CTX_set_alpn_select_cb(SSL_get_SSL_CTX(ssl), choose_protocol, NULL);
    frontend.ssl = ssl;
    if (!call_openssl("SSL_accept", ssl) || (is_direct && !has_protocol(ssl))) {
        (void)shutdown(frontend.fd, SHUT_RDWR);
        frontend.ssl = NULL;
        frontend.has_ended = true; /* the socket may still hold bytes */
        return false;
    }
    return true;
}
