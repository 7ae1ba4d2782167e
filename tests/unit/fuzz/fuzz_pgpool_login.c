/*
 * Goal:   whatever a client sends, it gets a session only with its role's present password, also on
 *         a cached connection. With right messages it gets one. No message breaks the memory.
 * Method: the library's login runs between models of a client, a server and Pgpool. Each login has
 *         a byte of choices, and then four bytes that may change one message of a peer. meson.build
 *         renames exit(), so that the library calls that of this file.
 */
#include <setjmp.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/pgpool/preload.h"

#define SALT "s=c2FsdA==,i=1"
#define LOGINS_MAX 8

enum choice {
    SECOND_ROLE = 1,
    SECOND_PASSWORD = 2,
    CHANGED_BEFORE = 4,     /* the role gets its other password */
    CHANGED_MEANWHILE = 8,  /* the same, before the client's last answer */
    IN_CLEAR = 16,          /* the client comes by the Unix socket */
    PGPOOL_KEEPS_CACHE = 32 /* although it is told to close it */
};

static struct step {
    uint8_t choices;
    uint8_t n_message; /* from 1; so many more messages until the changed one */
    uint8_t at;
    uint8_t mask;
    int8_t growth;
} step;

static struct peer {
    struct scram x;
    bool is_garbled;
    size_t n;
    uint8_t said[4 * TALK_MAX];
} client, backend;

static const char *const PASSWORDS[] = {"one", "quite another"};
static struct scram_keys keys[2];
static bool passwords[2]; /* by role, an index of the two above */
static struct connection {
    bool is_open;
    bool is_outdated;
    bool role;
} connection;
static jmp_buf on_exit_called;

const unsigned fuzz_n_random = 500;
struct side frontend;

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    const struct step steps[] = {
        {0}, {.choices = (uint8_t)(1U << n % 8)}, {0, (uint8_t)n, 20, 1, 0}};

    memcpy(out, steps, MIN(size, sizeof steps));
    return n < 8 ? sizeof steps : 0;
}

static bool
has(enum choice choice)
{
    return (step.choices & choice) != 0;
}

static void
change_password_if(enum choice choice)
{
    passwords[has(SECOND_ROLE)] ^= has(choice);
    connection.is_outdated |= has(choice);
}

/* ---- the peers ---- */

static void
say(struct peer *peer, char type, const void *body, size_t n)
{
    const bool is_garbled = step.n_message != 0 && --step.n_message == 0;
    const int growth = !is_garbled ? 0 : step.growth * (step.growth > 0 ? 33 : 1);
    const size_t size = (size_t)MAX(0, (int)n + growth);
    uint8_t *message = peer->said + peer->n;

    memset(message, type, MESSAGE_HEAD_SIZE + size);
    preload_put_number(message + 1, size + 4);
    memcpy(message + MESSAGE_HEAD_SIZE, body, n);
    if (is_garbled) {
        message[step.at % (MESSAGE_HEAD_SIZE + size)] ^= step.mask;
        peer->is_garbled = true;
    }
    peer->n += MESSAGE_HEAD_SIZE + size;
}

static size_t
hear(struct peer *peer, void *buf, size_t n)
{
    n = MIN(n, peer->n);
    memcpy(buf, peer->said, n);
    memmove(peer->said, peer->said + n, peer->n -= n);
    return n;
}

static void
request(enum auth kind, const char *text)
{
    char body[4 + SCRAM_TEXT_MAX] = {0, 0, 0, (char)kind};

    memcpy(body + 4, text, strlen(text) + 1);
    say(&backend, 'R', body, 4 + strlen(text));
}

void
frontend_write(const void *bytes, size_t n)
{
    char got[2 * TALK_MAX] = "";
    char text[SCRAM_TEXT_MAX];
    const bool own = has(SECOND_PASSWORD);

    memcpy(got, bytes, n);
    const int kind = got[0] == 'R' ? got[8] : AUTH_OK;

    if (kind == AUTH_PASSWORD) {
        REQUIRE(has(IN_CLEAR), "no password crosses a network without TLS");
        change_password_if(CHANGED_MEANWHILE);
        say(&client, 'p', PASSWORDS[own], strlen(PASSWORDS[own]) + 1);
    } else if (kind == AUTH_SASL) {
        say(&client, 'p', text, scram_begin(&client.x, "", "client", text));
    } else if (kind == AUTH_SASL_CONTINUE && scram_take_challenge(&client.x, got + 9) != NULL &&
               scram_prove(&client.x, &keys[own], text)) {
        change_password_if(CHANGED_MEANWHILE);
        say(&client, 'p', text, strlen(text));
    } else if (kind == AUTH_SASL_FINAL) {
        scram_sign(&client.x, &keys[own], text);
        REQUIRE(backend.is_garbled || strcmp(text, got + 9) == 0,
                "the gateway's signature is right");
    }
}

int
openssl_write(SSL *ssl, const void *buf, int n)
{
    const struct scram_offer offer = {.salt = SALT, .nonce = "server"};
    const char *body = (const char *)buf + MESSAGE_HEAD_SIZE;
    const size_t len = (size_t)n - MESSAGE_HEAD_SIZE;
    char text[SCRAM_TEXT_MAX];
    struct scram_keys found;

    (void)ssl;
    if (*(const char *)buf == 'Q') {
        say(&backend,
            'D',
            connection.is_outdated ? "\0\1\0\0\0\2on" : "\0\1\0\0\0\3off",
            connection.is_outdated ? 8 : 9);
        say(&backend, 'Z', "I", 1);
    } else if (scram_challenge(&backend.x, &offer, body, len)) {
        request(AUTH_SASL_CONTINUE, backend.x.challenge);
    } else if (scram_take_proof(&backend.x, body, len) &&
               scram_recover(&backend.x, &keys[passwords[connection.role]].verifier, &found)) {
        scram_sign(&backend.x, &found, text);
        request(AUTH_SASL_FINAL, text);
        request(AUTH_OK, "");
    } else {
        say(&backend, 'E', "C28P01\0", 8);
    }
    return n;
}

/* ---- the rest of the library ---- */

size_t
frontend_read(void *buf, size_t n)
{
    return hear(&client, buf, n);
}

void
frontend_limit_wait(bool is_limited)
{
    (void)is_limited;
}

void
frontend_fail(const char *sqlstate, const char *message)
{
    (void)sqlstate;
    (void)message;
    exit(EXIT_AND_RESTART);
}

int
openssl_read(SSL *ssl, void *buf, int n)
{
    (void)ssl;
    return (int)hear(&backend, buf, (size_t)n);
}

bool
client_should_retry(int result)
{
    (void)result;
    return false;
}

bool
admission_is_astray(void)
{
    return false;
}

const char *
startup_role(void)
{
    return has(SECOND_ROLE) ? "second" : "first";
}

const char *
startup_database(void)
{
    return "shop";
}

void
lookup_verifier(SSL *server, struct scram_verifier *out)
{
    (void)server;
    *out = keys[passwords[has(SECOND_ROLE)]].verifier;
}

SSL *
cache_server(unsigned i)
{
    return i == 0 ? (SSL *)&backend : NULL;
}

bool
cache_is_empty(void)
{
    return !connection.is_open;
}

int64_t
cache_ms_left(void)
{
    return 1;
}

void
cache_expire(void)
{
}

void
cache_shut(int how)
{
    (void)how;
}

void
cache_close_if_expired(void)
{
    connection.is_open &= has(PGPOOL_KEEPS_CACHE);
}

void
exit(int status)
{
    REQUIRE(status == EXIT_AND_RESTART, "Pgpool starts another child");
    connection.is_open = false;
    longjmp(on_exit_called, 1);
}

/* ---- Pgpool, which gives any cached connection to anybody ---- */

static bool
logs_in(void)
{
    if (setjmp(on_exit_called) != 0) {
        return false;
    }
    login_begin(has(IN_CLEAR));
    REQUIRE(login_take_write((const uint8_t *)"R\0\0\0\010\0\0\0\3", 9) == 9, "it takes over");
    if (!connection.is_open) {
        connection = (struct connection){.is_open = true, .role = has(SECOND_ROLE)};
        backend.n = 0;
        login_note_connection();
        request(AUTH_SASL, SCRAM_NAME);
        login_at_server(cache_server(0));
    }
    return login_take_write((const uint8_t *)"R\0\0\0\010\0\0\0\0", 9) == 0;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < HA_COUNT_OF(keys); i++) {
        REQUIRE(scram_derive(PASSWORDS[i], SALT, &keys[i]), "the salt is right");
        passwords[i] = false;
    }
    connection.is_open = backend.is_garbled = false;
    for (size_t i = 0; i < MIN(len / sizeof step, LOGINS_MAX) && !backend.is_garbled; i++) {
        memcpy(&step, data + i * sizeof step, sizeof step);
        client.n = 0;
        client.is_garbled = false;
        change_password_if(CHANGED_BEFORE);
        const bool is_in = logs_in();
        const bool is_right = has(SECOND_PASSWORD) == passwords[has(SECOND_ROLE)];

        if (!backend.is_garbled) {
            REQUIRE(!is_in || (is_right && connection.role == has(SECOND_ROLE)),
                    "only the role's password opens a session");
            REQUIRE(is_in || !is_right || client.is_garbled || has(PGPOOL_KEEPS_CACHE),
                    "the role's password opens a session");
        }
        fuzz_was_read = true;
    }
    return 0;
}
