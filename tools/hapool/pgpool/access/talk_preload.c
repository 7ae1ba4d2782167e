/*
 * The library's own messages during a login, of which Pgpool sees nothing.
 */
#include "tools/hapool/pgpool/preload.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>

static int64_t deadline; /* 0 = none */
static bool is_looking_up;

void
talk_note_lookup(bool is_running)
{
    is_looking_up = is_running;
}

void
talk_limit(int ms)
{
    deadline = ms == 0 ? 0 : preload_now_ms() + ms;
}

bool
talk_should_retry(int result)
{
    return client_should_retry(result) && !admission_is_astray() &&
           (deadline == 0 || preload_now_ms() < deadline);
}

static bool
read_all(SSL *server, char *to, size_t size)
{
    for (int n; size > 0; to += n, size -= (size_t)n) {
        do {
            errno = 0;
            n = server != NULL ? openssl_read(server, to, (int)size) : (int)frontend_read(to, size);
        } while (talk_should_retry(n));
        if (n <= 0) {
            ERR_clear_error(); /* or the error would be taken for one of another connection */
            return false;
        }
    }
    return true;
}

char
talk_read(SSL *server, struct talk *m)
{
    uint8_t head[MESSAGE_HEAD_SIZE];

    memset(m, 0, sizeof *m);
    if (!read_all(server, (char *)head, sizeof head)) {
        return 0;
    }
    m->n = preload_number_at(head + 1) - 4;
    return (char)(m->n < sizeof m->body && read_all(server, m->body, m->n) ? head[0] : 0);
}

void
talk_write(SSL *server, char type, const void *body, size_t n)
{
    uint8_t bytes[MESSAGE_HEAD_SIZE + TALK_MAX] = {(uint8_t)type};
    const size_t from = type == 0;

    if (n > TALK_MAX) {
        abort();
    }
    preload_put_number(bytes + 1, n + 4);
    memcpy(bytes + MESSAGE_HEAD_SIZE, body, n);
    if (server != NULL) { /* a failure shows at the next read */
        (void)openssl_write(server, bytes + from, (int)(MESSAGE_HEAD_SIZE + n - from));
    } else {
        frontend_write(bytes, MESSAGE_HEAD_SIZE + n);
    }
    OPENSSL_cleanse(bytes, MESSAGE_HEAD_SIZE + n);
}

/* Pgpool's exit handler sends Terminate, which a server would log as a wrong answer. */
_Noreturn void
talk_fail(const char *sqlstate, const char *message)
{
    cache_shut(SHUT_RDWR);
    frontend_fail(sqlstate, message);
}

_Noreturn void
talk_break_off(void)
{
    talk_fail("08006",
              "the database server did not complete the login through the gateway; try again");
}

void
talk_require(bool is_well)
{
    if (!is_well) {
        talk_break_off();
    }
}

static const char *
find_field(const struct talk *error, char type)
{
    for (size_t at = 0; at < error->n; at += strlen(error->body + at) + 1) {
        if (error->body[at] == type) {
            return error->body + at + 1;
        }
    }
    return "";
}

/* A server that is full, or is starting or stopping, would tell the client the same. */
static _Noreturn void
fail_lookup(const struct talk *error)
{
    const char *code = find_field(error, 'C');
    char text[256];

    (void)snprintf(
        text, sizeof text, "the gateway cannot look up the role: %.200s", find_field(error, 'M'));
    talk_fail(strcmp(code, "53300") == 0 || strcmp(code, "57P03") == 0 ? code : "08006", text);
}

_Noreturn void
talk_pass_error(const struct talk *error)
{
    talk_require(error->n > 0);
    if (is_looking_up) {
        fail_lookup(error);
    }
    talk_write(NULL, 'E', error->body, error->n);
    cache_shut(SHUT_RDWR);
    exit(EXIT_AND_RESTART);
}

const char *
talk_make_nonce(void)
{
    uint8_t bytes[18];
    static uint8_t text[sizeof bytes / 3 * 4 + 1];

    talk_require(RAND_bytes(bytes, sizeof bytes) == 1);
    (void)EVP_EncodeBlock(text, bytes, sizeof bytes);
    return (const char *)text;
}

enum auth
talk_read_request(SSL *server, struct talk *m)
{
    char type;

    do { /* greeting_preload.c says why notices are dropped */
        type = talk_read(server, m);
    } while (type == 'N');
    if (type == 'E') {
        talk_pass_error(m);
    }
    talk_require(type == 'R' && m->n >= 4);
    return (enum auth)preload_number_at((const uint8_t *)m->body);
}

const char *
talk_begin_scram(SSL *server, struct scram *x)
{
    struct talk m;

    talk_write(server, 'p', m.body, scram_begin(x, "", talk_make_nonce(), m.body));
    talk_require(talk_read_request(server, &m) == AUTH_SASL_CONTINUE);
    const char *salt = scram_take_challenge(x, m.body + 4);

    talk_require(salt != NULL);
    return salt;
}

void
talk_end_scram(SSL *server, struct scram *x, const struct scram_keys *keys)
{
    char text[SCRAM_TEXT_MAX];
    struct talk m;

    talk_require(scram_prove(x, keys, text));
    talk_write(server, 'p', text, strlen(text));
    scram_sign(x, keys, text);
    talk_require(talk_read_request(server, &m) == AUTH_SASL_FINAL && strcmp(m.body + 4, text) == 0);
    talk_require(talk_read_request(server, &m) == AUTH_OK);
    OPENSSL_cleanse(text, sizeof text);
    OPENSSL_cleanse(x, sizeof *x);
}

bool
talk_read_result(SSL *server, const char *passed, struct talk *value)
{
    struct talk m;

    *value = (struct talk){0};
    for (char type; (type = talk_read(server, &m)) != 'Z';) {
        if (type == 'D' && m.n >= 6) { /* a count of columns, and a length */
            memcpy(value->body, m.body + 6, m.n - 6);
        } else if (type == 0 || strchr(passed, type) == NULL) {
            *value = m;
            value->n = type == 'E' ? m.n : 0;
            return false;
        }
    }
    return true;
}
