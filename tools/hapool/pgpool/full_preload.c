/*
 * Pgpool refuses a client too many before it has read a byte. libpq and others do not show an error
 * that comes in the place of the answer to their request for TLS, so it is held back until the
 * client has sent its startup packet.
 */
#include "tools/hapool/pgpool/preload.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SSL_REQUEST 80877103
#define GSS_REQUEST 80877104
#define PATIENCE_S 3

/* The protocol's version, or the code of a request. */
static uint32_t
read_packet(int fd)
{
    uint32_t words[2500];

    return recv(fd, words, sizeof words, 0) >= 8 ? ntohl(words[1]) : 0;
}

static void
refuse(int fd, const void *error, size_t n)
{
    uint32_t request = read_packet(fd);
    char startup[10000];
    SSL *ssl;

    if (request == GSS_REQUEST && send(fd, "N", 1, MSG_NOSIGNAL) == 1) {
        request = read_packet(fd);
    }
    if (request != SSL_REQUEST) {
        (void)send(fd, error, n, MSG_NOSIGNAL);
        return;
    }
    ssl = SSL_new(SSL_CTX_new(TLS_server_method()));
    if (ssl != NULL && send(fd, "S", 1, MSG_NOSIGNAL) == 1 && SSL_set_fd(ssl, fd) == 1 &&
        SSL_accept(ssl) == 1 && SSL_read(ssl, startup, sizeof startup) > 0) {
        (void)SSL_write(ssl, error, (int)n);
        (void)SSL_shutdown(ssl);
    }
}

static void
give_up(int number)
{
    (void)number;
    _exit(EXIT_AND_RESTART);
}

void
full_on_write(int fd, const void *buf, size_t n)
{
    static const char FIELDS[] = "SFATAL\0C53300\0M" PGPOOL_FULL;
    const char *bytes = buf;

    if (n < 5 + sizeof FIELDS || bytes[0] != 'E' || (uint8_t)bytes[4] != n - 1 ||
        memcmp(bytes + 5, FIELDS, sizeof FIELDS) != 0) {
        return;
    }
    (void)signal(SIGALRM, give_up);
    (void)alarm(PATIENCE_S);
    (void)fcntl(fd, F_SETFL, 0); /* blocking */
    refuse(fd, buf, n);
    exit(EXIT_AND_RESTART); /* Pgpool would never close the socket */
}
