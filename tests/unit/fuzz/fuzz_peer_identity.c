/*
 * Goal:   nobody gets further than an identity that names a listed member and this one, in the one
 *         way to write it.
 * Method: the bytes are the identity of a TLS client that does not know the secret. A server that
 *         goes on to compare keys has accepted it.
 */
#include <openssl/ssl.h>
#include <string.h>

#include "agent/net/peer/peer_tls.h"
#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"

#define SELF "10.0.0.1"
#define IDENTITY_MAX 255

static struct {
    uint8_t bytes[IDENTITY_MAX];
    size_t len;
} identity;

static bool
is_listed(void *data, const char *address)
{
    (void)data;
    return strcmp(address, "10.0.0.2") == 0 || strcmp(address, "fd00::3") == 0;
}

static bool
is_identity(const char *text)
{
    return identity.len == strlen(text) && memcmp(identity.bytes, text, identity.len) == 0;
}

static int
use_identity(
    SSL *ssl, const EVP_MD *md, const unsigned char **id, size_t *id_len, SSL_SESSION **session)
{
    static const unsigned char SUITE[2] = {0x13, 0x01};
    static const unsigned char KEY[32] = "nobody knows the right one";

    (void)md;
    *session = SSL_SESSION_new();
    REQUIRE(*session != NULL && SSL_SESSION_set1_master_key(*session, KEY, sizeof KEY) == 1 &&
                SSL_SESSION_set_cipher(*session, SSL_CIPHER_find(ssl, SUITE)) == 1 &&
                SSL_SESSION_set_protocol_version(*session, TLS1_3_VERSION) == 1,
            "OpenSSL does TLS 1.3");
    *id = identity.bytes;
    *id_len = identity.len;
    return 1;
}

/* What a client with that identity says first. */
static size_t
say_hello(uint8_t *out, size_t size)
{
    static SSL_CTX *context;

    if (context == NULL) {
        context = SSL_CTX_new(TLS_method());
        REQUIRE(context != NULL && SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1,
                "OpenSSL does TLS 1.3");
        SSL_CTX_set_psk_use_session_callback(context, use_identity);
    }
    SSL *const ssl = SSL_new(context);
    BIO *const to = BIO_new(BIO_s_mem());

    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), to);
    SSL_set_connect_state(ssl);
    (void)SSL_do_handshake(ssl);
    const int len = BIO_read(to, out, (int)size);
    SSL_free(ssl);
    REQUIRE(len > 0 && (size_t)len < size, "a client begins");
    return (size_t)len;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct peer_tls_context *context;
    const struct peer_tls_config config = {
        .secret = (const uint8_t *)"secret", .secret_len = 6, .self = SELF, .is_listed = is_listed};
    struct peer_tls *server;
    uint8_t hello[2048];

    if (context == NULL) {
        REQUIRE(peer_tls_context_new(&config, &context, NULL) == HA_OK, "OpenSSL does TLS 1.3");
    }
    identity.len = len > IDENTITY_MAX ? IDENTITY_MAX : len;
    if (len == 0) {
        return 0;
    }
    memcpy(identity.bytes, data, identity.len);
    len = say_hello(hello, sizeof hello);
    REQUIRE(peer_tls_new(context, NULL, &server) == HA_OK &&
                peer_tls_feed(server, hello, len) == HA_OK,
            "there is memory for a test");
    REQUIRE(peer_tls_handshake(server) == HA_EAUTH, "nobody gets in without the secret");
    fuzz_was_read = peer_tls_refusal(server) == PEER_TLS_WRONG_KEY;
    REQUIRE(fuzz_was_read ==
                (is_identity("hawser/1 10.0.0.2 " SELF) || is_identity("hawser/1 fd00::3 " SELF)),
            "one identity names one pair");
    peer_tls_free(server);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char *const SEEDS[] = {"hawser/1 10.0.0.2 " SELF, "hawser/1 fd00::3 " SELF};

    (void)size;
    if (n >= HA_COUNT_OF(SEEDS)) {
        return 0;
    }
    memcpy(out, SEEDS[n], strlen(SEEDS[n]));
    return strlen(SEEDS[n]);
}
