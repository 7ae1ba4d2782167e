#include "tools/hapool/pgpool/access/scram.h"

#include <arpa/inet.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BOUND_NAME SCRAM_NAME "-PLUS"
#define BOUND_HEADER "p=tls-server-end-point,,"
#define LENGTH 4     /* bytes of a length */
#define BYTES_MAX 96 /* of a salt or a binding */
#define FITS(to, size, ...) ((size_t)snprintf(to, size, __VA_ARGS__) < (size))

struct base64 {
    char text[BYTES_MAX / 3 * 4 + 1];
};

/* For calls of OpenSSL that no input can make fail. */
static void
must(bool is_done)
{
    if (!is_done) {
        abort();
    }
}

static struct base64
encoded(const uint8_t *bytes, size_t n)
{
    struct base64 out;

    must(n <= BYTES_MAX);
    (void)EVP_EncodeBlock((uint8_t *)out.text, bytes, (int)n);
    return out;
}

/* The number of bytes, or 0. OpenSSL alone would overlook blanks and a wrong padding. */
static size_t
decode(const char *text, uint8_t *out, size_t room)
{
    const size_t n = strcspn(text, "=") * 3 / 4;
    uint8_t bytes[BYTES_MAX] = {0};

    if (strlen(text) >= sizeof(struct base64) || n > room ||
        EVP_DecodeBlock(bytes, (const uint8_t *)text, (int)strlen(text)) < (int)n ||
        strcmp(encoded(bytes, n).text, text) != 0) {
        return 0;
    }
    memcpy(out, bytes, n);
    OPENSSL_cleanse(bytes, sizeof bytes);
    return n;
}

static void
hmac(const uint8_t *key, const char *text, uint8_t *out)
{
    must(HMAC(EVP_sha256(), key, SCRAM_KEY, (const uint8_t *)text, strlen(text), out, NULL));
}

/* The exchange's signature by `key`, combined with `mask`. */
static void
sign(const struct scram *x, const uint8_t *key, const uint8_t *mask, uint8_t *out)
{
    char text[3 * SCRAM_TEXT_MAX];

    must(FITS(text, sizeof text, "%s,%s,%s", x->first, x->challenge, x->last));
    hmac(key, text, out);
    OPENSSL_cleanse(text, sizeof text); /* with a proof and the verifier, it gives the key */
    for (size_t i = 0; mask != NULL && i < SCRAM_KEY; i++) {
        out[i] ^= mask[i];
    }
}

bool
scram_read_verifier(const char *rolpassword, struct scram_verifier *out)
{
    char w[4][sizeof(struct base64)];

    return sscanf(
               rolpassword, SCRAM_NAME "$%10[0-9]:%128[^$]$%44[^:]:%44s", w[0], w[1], w[2], w[3]) ==
               4 &&
           FITS(out->salt, sizeof out->salt, "s=%s,i=%s", w[1], w[0]) &&
           decode(w[2], out->stored, SCRAM_KEY) == SCRAM_KEY &&
           decode(w[3], out->server, SCRAM_KEY) == SCRAM_KEY;
}

bool
scram_derive(const char *password, const char *salt, struct scram_keys *out)
{
    struct base64 word;
    uint8_t raw_salt[BYTES_MAX];
    uint8_t hashed[SCRAM_KEY];
    int rounds = 0;
    const size_t n = sscanf(salt, "s=%128[^,],i=%9d", word.text, &rounds) == 2
                         ? decode(word.text, raw_salt, sizeof raw_salt)
                         : 0;

    if (n == 0 || rounds < 1 ||
        PKCS5_PBKDF2_HMAC(
            password, -1, raw_salt, (int)n, rounds, EVP_sha256(), SCRAM_KEY, hashed) != 1) {
        return false;
    }
    hmac(hashed, "Client Key", out->client);
    hmac(hashed, "Server Key", out->verifier.server);
    must(SHA256(out->client, SCRAM_KEY, out->verifier.stored));
    OPENSSL_cleanse(hashed, sizeof hashed);
    return FITS(out->verifier.salt, sizeof out->verifier.salt, "%s", salt);
}

const char *
scram_salt(const struct scram *x)
{
    return x->challenge + strcspn(x->challenge, ",") + 1;
}

void
scram_sign(const struct scram *x, const struct scram_keys *keys, char out[SCRAM_TEXT_MAX])
{
    uint8_t signature[SCRAM_KEY];

    sign(x, keys->verifier.server, NULL, signature);
    (void)snprintf(out, SCRAM_TEXT_MAX, "v=%s", encoded(signature, SCRAM_KEY).text);
}

size_t
scram_list(const struct scram_offer *offer, const char **list)
{
    static const char BOTH[] = BOUND_NAME "\0" SCRAM_NAME "\0";
    const size_t from = offer->n_channel > 0 ? 0 : sizeof BOUND_NAME;

    *list = BOTH + from;
    return sizeof BOTH - from;
}

static bool
copy_text(const char *bytes, size_t n, char out[SCRAM_TEXT_MAX])
{
    if (n >= SCRAM_TEXT_MAX || memchr(bytes, 0, n) != NULL) {
        return false;
    }
    memcpy(out, bytes, n);
    out[n] = 0;
    return true;
}

/* False unless the body has that mechanism, a length, and a text of that length. */
static bool
read_initial(const char *mechanism, const char *body, size_t n, char out[SCRAM_TEXT_MAX])
{
    const size_t at = strlen(mechanism) + 1 + LENGTH;
    uint32_t len;

    if (n < at || memcmp(body, mechanism, at - LENGTH) != 0) {
        return false;
    }
    memcpy(&len, body + at - LENGTH, LENGTH);
    return ntohl(len) == n - at && copy_text(body + at, n - at, out);
}

/* The attribute `r` of both later messages. */
static bool
join_nonces(const char *first, const char *ours, char out[SCRAM_TEXT_MAX])
{
    const char *comma = strchr(first, ',');
    int len = 0;

    if (strncmp(first, "n=", 2) != 0 || comma == NULL || strncmp(comma, ",r=", 3) != 0) {
        return false;
    }
    for (const char *at = comma + 1; *at != 0 && *at != ','; at++, len++) {
        if (*at < '!' || *at > '~') {
            return false;
        }
    }
    return FITS(out, SCRAM_TEXT_MAX, "%.*s%s", len, comma + 1, ours);
}

bool
scram_challenge(struct scram *x, const struct scram_offer *offer, const char *body, size_t n)
{
    uint8_t binding[sizeof BOUND_HEADER + sizeof offer->channel];
    char text[SCRAM_TEXT_MAX];
    char nonces[SCRAM_TEXT_MAX];
    const bool is_bound = offer->n_channel > 0 && read_initial(BOUND_NAME, body, n, text);

    if (!is_bound && !read_initial(SCRAM_NAME, body, n, text)) {
        return false;
    }
    /* With `y` a client says that it saw no offer to bind. If there was one, it was removed. */
    const char *unbound = offer->n_channel == 0 && text[0] == 'y' ? "y,," : "n,,";
    const char *header = is_bound ? BOUND_HEADER : unbound;
    const size_t len = strlen(header);

    memcpy(binding, header, len + 1);
    memcpy(binding + len, offer->channel, offer->n_channel);
    const struct base64 bound = encoded(binding, len + (is_bound ? offer->n_channel : 0));

    return strncmp(text, header, len) == 0 && join_nonces(text + len, offer->nonce, nonces) &&
           FITS(x->first, sizeof x->first, "%s", text + len) &&
           FITS(x->challenge, sizeof x->challenge, "%s,%s", nonces, offer->salt) &&
           FITS(x->last, sizeof x->last, "c=%s,%s", bound.text, nonces);
}

/* All before the proof is known beforehand, so nothing is parsed. */
bool
scram_take_proof(struct scram *x, const char *body, size_t n)
{
    const size_t len = strlen(x->last);
    char text[SCRAM_TEXT_MAX];
    const bool is_taken = copy_text(body, n, text) && strncmp(text, x->last, len) == 0 &&
                          strncmp(text + len, ",p=", 3) == 0 &&
                          decode(text + len + 3, x->proof, SCRAM_KEY) == SCRAM_KEY;

    OPENSSL_cleanse(text, sizeof text);
    return is_taken;
}

bool
scram_recover(const struct scram *x, const struct scram_verifier *v, struct scram_keys *out)
{
    struct scram_keys keys = {.verifier = *v};
    uint8_t stored[SCRAM_KEY];

    sign(x, keys.verifier.stored, x->proof, keys.client);
    must(SHA256(keys.client, SCRAM_KEY, stored));
    const bool fits =
        v->salt[0] != 0 && CRYPTO_memcmp(stored, keys.verifier.stored, SCRAM_KEY) == 0;

    if (fits) {
        *out = keys;
    }
    OPENSSL_cleanse(&keys, sizeof keys);
    return fits;
}

size_t
scram_begin(struct scram *x, const char *name, const char *nonce, char out[SCRAM_TEXT_MAX])
{
    const size_t at = sizeof SCRAM_NAME + LENGTH;

    must(FITS(x->first, sizeof x->first, "n=%s,r=%s", name, nonce));
    must(FITS(out + at, SCRAM_TEXT_MAX - at, "n,,%s", x->first));
    const size_t len = strlen(out + at);

    memcpy(out, SCRAM_NAME, sizeof SCRAM_NAME);
    memcpy(out + sizeof SCRAM_NAME, &(uint32_t){htonl((uint32_t)len)}, LENGTH);
    return at + len;
}

const char *
scram_take_challenge(struct scram *x, const char *challenge)
{
    const char *ours = strchr(x->first, ',') + 1;
    const int len = (int)strcspn(challenge, ",");
    const bool is_right = strncmp(challenge, ours, strlen(ours)) == 0 && challenge[len] != 0 &&
                          FITS(x->challenge, sizeof x->challenge, "%s", challenge) &&
                          FITS(x->last, sizeof x->last, "c=biws,%.*s", len, challenge);

    return is_right ? scram_salt(x) : NULL;
}

bool
scram_prove(struct scram *x, const struct scram_keys *keys, char out[SCRAM_TEXT_MAX])
{
    sign(x, keys->verifier.stored, keys->client, x->proof);
    return FITS(out, SCRAM_TEXT_MAX, "%s,p=%s", x->last, encoded(x->proof, SCRAM_KEY).text);
}
