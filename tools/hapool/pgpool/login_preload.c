/*
 * The login of a client that is asked for its password inside TLS.
 *
 * The password must have its NUL. A child of Pgpool that starts during a reload has the new
 * pool_passwd and the old pool_hba.conf, and would take the first byte of a password for all of it.
 */
#include "tools/hapool/pgpool/preload.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define HEAD 5 /* of a message: its type and its length */
#define PASSWORD_MAX 1024

enum request { REQUEST_NONE = -1, REQUEST_PASSWORD = 3 };

enum step { STEP_DONE = 0, STEP_BEGUN, STEP_ASKED };

static struct {
    const SSL *ssl;
    enum step step;
    uint8_t heard[HEAD + PASSWORD_MAX];
    size_t n_heard;
} login;

void
login_begin(SSL *ssl)
{
    OPENSSL_cleanse(&login, sizeof login);
    login.ssl = ssl;
    login.step = STEP_BEGUN;
}

static size_t
number_at(const uint8_t *at)
{
    return (size_t)at[0] << 24 | (size_t)at[1] << 16 | (size_t)at[2] << 8 | at[3];
}

static int
request_of(const uint8_t *bytes, int n)
{
    return n >= HEAD + 4 && bytes[0] == 'R' ? (int)number_at(bytes + HEAD) : REQUEST_NONE;
}

/* False when these bytes cannot be part of a password with its NUL. */
static bool
hear(const uint8_t *bytes, size_t n)
{
    const size_t room = sizeof login.heard - login.n_heard;
    size_t size;

    memcpy(login.heard + login.n_heard, bytes, n < room ? n : room);
    login.n_heard += n < room ? n : room;
    size = login.n_heard < HEAD ? sizeof login.heard : 1 + number_at(login.heard + 1);
    if (login.n_heard < size) {
        return size <= sizeof login.heard;
    }
    if (size <= HEAD || login.heard[size - 1] != 0) {
        return false;
    }
    login.step = STEP_DONE;
    return true;
}

EXPORTED int
SSL_read(SSL *ssl, void *buf, int num) /* NOLINT(readability-identifier-naming): OpenSSL's name */
{
    static int (*call)(SSL *, void *, int);
    int n;

    preload_find("SSL_read", (void *)&call);
    n = call(ssl, buf, num);
    if (n > 0 && ssl == login.ssl && login.step == STEP_ASKED && !hear(buf, (size_t)n)) {
        exit(EXIT_AND_RESTART);
    }
    return n;
}

EXPORTED int
SSL_write(SSL *ssl, const void *buf, int num) /* NOLINT(readability-identifier-naming): OpenSSL's */
{
    static int (*call)(SSL *, const void *, int);

    preload_find("SSL_write", (void *)&call);
    if (ssl != login.ssl || login.step == STEP_DONE) {
        return call(ssl, buf, num);
    }
    if (login.step == STEP_ASKED) { /* the client has left, or sent it before it was asked */
        exit(EXIT_AND_RESTART);
    }
    login.step = request_of(buf, num) == REQUEST_PASSWORD ? STEP_ASKED : STEP_DONE;
    return call(ssl, buf, num);
}

EXPORTED void
SSL_free(SSL *ssl) /* NOLINT(readability-identifier-naming): OpenSSL's name */
{
    static void (*call)(SSL *);

    preload_find("SSL_free", (void *)&call);
    if (ssl == login.ssl) {
        OPENSSL_cleanse(&login, sizeof login);
    }
    call(ssl);
}
