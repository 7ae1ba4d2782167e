/*
 * Goal:   whatever a client or a server sends, pgpool_tls.so passes it on unchanged or ends the
 *         process, and follows a server's messages alike however they are cut. Only the notices of
 *         a server's greeting are dropped, and Pgpool gets only a startup packet of version 3.0
 *         with a right layout. fuzz_pgpool_login.c has the library's own logins.
 * Method: the bytes are steps: a letter, a length, and data. The library is linked in, and the test
 *         plays Pgpool above it and OpenSSL below it. meson.build renames dlsym() and exit(), so
 *         that the library calls those of this file.
 */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/pgpool/preload.h"

#define SEED(text)                                                                                 \
    {                                                                                              \
        text, sizeof(text) - 1                                                                     \
    }
#define STARTUP "\0\0\0\020\0\3\0\0user\0a\0\0"
#define CANCEL "\0\0\0\020\4\322\026\056pid.key."

const unsigned fuzz_n_random = 2000;

static SSL *client;
static SSL *server;
static int sockets[2];
static jmp_buf on_exit_called;
static const uint8_t *arriving;
static size_t n_arriving;

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const struct {
        const char *bytes;
        size_t len;
    } SEEDS[] = {
        SEED("C\5R\0\0\0\012c\010p\0\0\0\7pw\0C\5R\0\0\0\013C\010R\0\0\0\014v=aC\5R\0\0\0\0"),
        SEED("S\020" STARTUP "S\5E\0\0\0\4S\021Q\0\0\0\020DISCARD ALL\0"
             "s\021C\0\0\0\020DISCARD ALL\0s\6Z\0\0\0\5I"),
        SEED("o\020" CANCEL "o\030\0\0\0\010\4\322\026\060" CANCEL "o\020" STARTUP "c\020" CANCEL),
        SEED("\0\0\0\031\0\3\0\2_pq_.a\0b\0user\0a\0\0"),
        SEED("p\0\0\0\013secret\0"),
        SEED("R\0\0\0\010\0\0\0\0N\0\0\0\5\0S\0\0\0\6\0\0K\0\0\0\4N\0\0\0\5\0"),
    };

    if (n >= HA_COUNT_OF(SEEDS)) {
        return 0;
    }
    memcpy(out, SEEDS[n].bytes, MIN(size, SEEDS[n].len));
    return SEEDS[n].len;
}

/* ---- below the library ---- */

static int
peek_below(SSL *ssl, void *buf, int n)
{
    const size_t taken = MIN((size_t)n, n_arriving);

    (void)ssl;
    memcpy(buf, arriving, taken);
    return (int)taken;
}

static int
read_below(SSL *ssl, void *buf, int n)
{
    const int taken = peek_below(ssl, buf, n);

    arriving += taken;
    n_arriving -= (size_t)taken;
    return taken;
}

static int
write_below(SSL *ssl, const void *buf, int n)
{
    (void)ssl;
    (void)buf;
    return n;
}

static int
pending_below(const SSL *ssl)
{
    (void)ssl;
    return 0;
}

void *
dlsym(void *restrict handle, const char *restrict name)
{
    (void)handle;
    return __extension__(strcmp(name, "SSL_read") == 0      ? (void *)read_below
                         : strcmp(name, "SSL_peek") == 0    ? (void *)peek_below
                         : strcmp(name, "SSL_write") == 0   ? (void *)write_below
                         : strcmp(name, "SSL_pending") == 0 ? (void *)pending_below
                                                            : NULL);
}

void
exit(int status)
{
    REQUIRE(status == EXIT_AND_RESTART, "Pgpool starts another child");
    longjmp(on_exit_called, 1);
}

/* ---- above it ---- */

static void
receive(SSL *from, const uint8_t *data, size_t n)
{
    static uint8_t buffer[FUZZ_INPUT_MAX];
    uint8_t *got = buffer + sizeof buffer - n; /* a sanitizer sees a read beyond it */

    while (SSL_pending(from) > 0) {
        REQUIRE(SSL_read(from, buffer, 7) > 0, "the library's own answer can be read");
    }
    arriving = data;
    n_arriving = n;
    for (size_t at = 0; at < n;) {
        const int part = SSL_read(from, got + at, (int)(n - at));

        REQUIRE(part > 0, "all bytes arrive");
        at += (size_t)part;
    }
    REQUIRE(memcmp(got, data, n) == 0, "bytes arrive unchanged");
}

/* As after the handshake. */
static void
accept_client(void)
{
    side_open(&frontend, -1, client);
    session_begin(LISTENER_TCP);
}

static void
start_client(void)
{
    accept_client();
    receive(client, (const uint8_t *)STARTUP, sizeof STARTUP - 1);
}

/* Pgpool walks the packet in this way, without a look at its length. */
static void
check_startup_packet(void)
{
    static char got[FUZZ_INPUT_MAX];
    const size_t n = (size_t)SSL_read(client, got, sizeof got);
    const size_t code = preload_number_at((const uint8_t *)got + 4);
    size_t at = 8;

    if (n == 0 || code >> 16 == 1234) {
        return;
    }
    while (got[at] != 0) {
        at += strlen(got + at) + 1;
        at += strlen(got + at) + 1;
    }
    REQUIRE(code == 0x30000 && at + 1 == n && preload_number_at((const uint8_t *)got) == n,
            "the packet is well formed");
}

static void
start_with(const uint8_t *data, size_t len)
{
    accept_client();
    arriving = data;
    n_arriving = len;
    if (setjmp(on_exit_called) == 0) {
        check_startup_packet();
    }
}

/* Pgpool's own messages have their true length. The first byte is the type. */
static void
tell_client(const uint8_t *data, size_t n)
{
    uint8_t message[UINT8_MAX + 4] = {data[0], 0, 0, (uint8_t)((n + 3) >> 8), (uint8_t)(n + 3)};

    memcpy(message + 5, data + 1, n - 1);
    n_arriving = 0;
    REQUIRE(SSL_write(client, message, (int)n + 4) == (int)n + 4, "the whole message is taken");
}

static void
open_with(const uint8_t *data, size_t n)
{
    static uint8_t got[FUZZ_INPUT_MAX];

    REQUIRE(write(sockets[0], data, n) == (ssize_t)n, "only a server's socket is guarded");
    REQUIRE(cancel_peek(sockets[1]) != OPENING_DONE, "no relay has taken the request");
    REQUIRE(recv(sockets[1], got, n, MSG_DONTWAIT) == (ssize_t)n, "all is left for Pgpool");
}

static void
take_step(uint8_t letter, const uint8_t *data, size_t n, bool is_bytewise)
{
    if (letter == 'c' || letter == 's') {
        receive(letter == 'c' ? client : server, data, n);
    } else if (letter == 'C') {
        tell_client(data, n);
    } else if (letter == 'o') {
        open_with(data, n);
    } else {
        for (size_t at = 0, part = is_bytewise ? 1 : n; at < n; at += part) {
            REQUIRE(SSL_write(server, data + at, (int)part) == (int)part, "all is written");
        }
    }
}

static void
take_steps(const uint8_t *data, size_t len, bool is_bytewise)
{
    for (size_t at = 0, n; at + 2 < len; at += 2 + n) {
        n = MIN(data[at + 1], len - at - 2);
        if (n > 0) {
            take_step(data[at], data + at + 2, n, is_bytewise);
        }
    }
    fuzz_was_read = true;
}

static bool
ends_with_early_reset(const uint8_t *data, size_t len, bool is_bytewise)
{
    cache_forget(server);
    cache_add(server);
    cache_end_greeting(server);
    start_client();
    if (setjmp(on_exit_called) == 0) {
        take_steps(data, len, is_bytewise);
    }
    return cache_is_reset_early();
}

static void
greet_with(const uint8_t *data, size_t len)
{
    uint8_t got[64];

    cache_forget(server);
    cache_add(server);
    arriving = data;
    for (n_arriving = len; n_arriving > 0;) {
        const uint8_t *next = arriving;
        const bool is_notice = cache_is_greeting(server) && n_arriving >= 5 && next[0] == 'N';
        const size_t n = (size_t)SSL_read(server, got, sizeof got);

        REQUIRE(memcmp(got, arriving - n, n) == 0, "bytes arrive unchanged");
        REQUIRE((arriving - n != next) == is_notice, "a notice is dropped, and nothing else");
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (client == NULL) {
        client = SSL_new(SSL_CTX_new(TLS_server_method()));
        SSL_set0_rbio(client, BIO_new(BIO_s_null())); /* as in Pgpool, it has a BIO */
        server = SSL_new(SSL_CTX_new(TLS_client_method()));
        (void)setenv("HAPOOL_CANCEL", "/dev/null/none", 1);
        REQUIRE(client != NULL && server != NULL &&
                    socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0,
                "there is room for a test");
    }
    if (len > 0 && len <= FUZZ_INPUT_MAX) {
        const bool is_early = ends_with_early_reset(data, len, false);

        REQUIRE(ends_with_early_reset(data, len, true) == is_early, "packets do not matter");
        open_with(data, len);
        start_with(data, len);
        greet_with(data, len);
    }
    return 0;
}
