/*
 * The login of a client that is asked for its password inside TLS.
 *
 * The password must have its NUL. A child of Pgpool that starts during a reload has the new
 * pool_passwd and the old pool_hba.conf, and would take the first byte of a password for all of it.
 *
 * To let such a client use a cached connection, Pgpool challenges it a second time, by SCRAM. Some
 * drivers (Go's lib/pq, for one) end there, so the challenge is answered here, with the password
 * that the client has just sent. Pgpool still judges the answer.
 */
#include "tools/hapool/pgpool/preload.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEAD 5 /* of a message: its type and its length */
#define PASSWORD_MAX 1024
#define KEY SHA256_DIGEST_LENGTH
#define CLIENT_FIRST "n=,r=hapool" /* it never leaves this process, so one nonce will do */

enum request {
    REQUEST_NONE = -1,
    REQUEST_PASSWORD = 3,
    REQUEST_SASL = 10,
    REQUEST_SASL_CONTINUE = 11,
    REQUEST_SASL_FINAL = 12
};

enum step { STEP_DONE = 0, STEP_BEGUN, STEP_ASKED, STEP_HEARD };

static struct {
    enum step step;
    uint8_t heard[HEAD + PASSWORD_MAX];
    size_t n_heard;
    uint8_t answer[256]; /* what Pgpool reads next */
    size_t n_answer;
} login;

/* Of the last such client, and so of the cached connections. */
static char password[PASSWORD_MAX];

void
login_forget(void)
{
    OPENSSL_cleanse(&login, sizeof login);
}

void
login_begin(void)
{
    login_forget();
    login.step = STEP_BEGUN;
}

static int
request_of(const uint8_t *bytes, int n)
{
    return n >= HEAD + 4 && bytes[0] == 'R' ? (int)preload_number_at(bytes + HEAD) : REQUEST_NONE;
}

/* False when these bytes cannot be part of a password with its NUL. */
static bool
hear(const uint8_t *bytes, size_t n)
{
    const size_t room = sizeof login.heard - login.n_heard;
    size_t size;

    memcpy(login.heard + login.n_heard, bytes, n < room ? n : room);
    login.n_heard += n < room ? n : room;
    size = login.n_heard < HEAD ? sizeof login.heard : 1 + preload_number_at(login.heard + 1);
    if (login.n_heard < size) {
        return size <= sizeof login.heard;
    }
    if (size <= HEAD || login.heard[size - 1] != 0) {
        return false;
    }
    login.step = STEP_HEARD;
    if (CRYPTO_memcmp(password, login.heard + HEAD, size - HEAD) != 0) {
        cache_expire(); /* it may be the role's new one: the servers shall judge */
        memcpy(password, login.heard + HEAD, size - HEAD);
    }
    cache_close_if_expired();
    return true;
}

static void
put_answer(const void *body, size_t len)
{
    const uint8_t head[HEAD] = {'p', 0, 0, 0, (uint8_t)(len + 4)};

    memcpy(login.answer, head, HEAD);
    memcpy(login.answer + HEAD, body, len);
    login.n_answer = HEAD + len;
}

/* RFC 5802. A challenge that cannot be read gets an empty answer, which Pgpool refuses. */
static void
put_proof(const char *challenge, int len)
{
    char first[200];
    char nonce[100];
    char salt_text[65];
    char signed_text[400];
    char last[200];
    uint8_t salt[48];
    uint8_t salted[KEY];
    uint8_t client_key[KEY];
    uint8_t stored_key[KEY];
    uint8_t proof[KEY];
    uint8_t proof_text[2 * KEY];
    int n_salt;
    int at = 0;

    (void)snprintf(first, sizeof first, "%.*s", len, challenge);
    if (sscanf(first, "r=%99[^,],s=%64[^,],i=%n", nonce, salt_text, &at) != 2 || at == 0) {
        put_answer("", 0);
        return;
    }
    n_salt = EVP_DecodeBlock(salt, (const uint8_t *)salt_text, (int)strlen(salt_text)) -
             (int)strlen(salt_text + strcspn(salt_text, "="));
    len = snprintf(signed_text, sizeof signed_text, CLIENT_FIRST ",%s,c=biws,r=%s", first, nonce);
    if (n_salt <= 0 ||
        PKCS5_PBKDF2_HMAC(password,
                          -1,
                          salt,
                          n_salt,
                          (int)strtol(first + at, NULL, 10),
                          EVP_sha256(),
                          KEY,
                          salted) != 1 ||
        HMAC(EVP_sha256(), salted, KEY, (const uint8_t *)"Client Key", 10, client_key, NULL) ==
            NULL ||
        SHA256(client_key, KEY, stored_key) == NULL ||
        HMAC(EVP_sha256(),
             stored_key,
             KEY,
             (const uint8_t *)signed_text,
             (size_t)len,
             proof,
             NULL) == NULL) {
        put_answer("", 0);
        return;
    }
    for (size_t i = 0; i < KEY; i++) {
        proof[i] ^= client_key[i];
    }
    (void)EVP_EncodeBlock(proof_text, proof, KEY);
    put_answer(last, (size_t)snprintf(last, sizeof last, "c=biws,r=%s,p=%s", nonce, proof_text));
}

/* How many of the bytes that Pgpool writes are not for the client. */
static int
take_challenge(const uint8_t *bytes, int n)
{
    static const char FIRST[] = "SCRAM-SHA-256\0\0\0\0\016n,," CLIENT_FIRST; /* with its length */
    const int request = request_of(bytes, n);

    if (request == REQUEST_SASL) {
        put_answer(FIRST, sizeof FIRST - 1);
        return n;
    }
    if (request == REQUEST_SASL_CONTINUE) {
        put_proof((const char *)bytes + HEAD + 4, n - HEAD - 4);
        return n;
    }
    login.step = STEP_DONE;
    return request == REQUEST_SASL_FINAL ? 1 + (int)preload_number_at(bytes + 1) : 0;
}

size_t
login_pending(void)
{
    return login.n_answer;
}

size_t
login_read_answer(void *buf, size_t n)
{
    n = n < login.n_answer ? n : login.n_answer;
    memcpy(buf, login.answer, n);
    login.n_answer -= n;
    memmove(login.answer, login.answer + n, login.n_answer);
    return n;
}

void
login_on_read(const uint8_t *bytes, size_t n)
{
    if (login.step == STEP_ASKED && !hear(bytes, n)) {
        exit(EXIT_AND_RESTART);
    }
}

size_t
login_take_write(const uint8_t *bytes, size_t n)
{
    if (login.step == STEP_ASKED) { /* the client has left */
        exit(EXIT_AND_RESTART);
    }
    if (login.step == STEP_HEARD) {
        return (size_t)take_challenge(bytes, (int)n);
    }
    if (login.step == STEP_BEGUN) {
        login.step = request_of(bytes, (int)n) == REQUEST_PASSWORD ? STEP_ASKED : STEP_DONE;
    }
    return 0;
}
