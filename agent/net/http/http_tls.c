#include "agent/net/http/http_tls.h"

#include <openssl/err.h>
#include <openssl/x509.h>

#include "base/memory.h"
#include "trust/subject.h"

#define CLIENT_CHAIN_BYTES_MAX 16384
#define CLIENT_CHAIN_DEPTH_MAX 4

/* The failure stays in SSL_get_verify_result(). */
static int
verify_and_go_on(X509_STORE_CTX *store, void *data)
{
    (void)data;
    if (X509_verify_cert(store) != 1 && X509_STORE_CTX_get_error(store) == X509_V_OK) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_UNSPECIFIED);
    }
    return 1;
}

SSL_CTX *
http_tls_context(void)
{
    char groups[] = "X25519:P-256:P-384";
    SSL_CTX *context = MUST(SSL_CTX_new(TLS_server_method()));

    /* TLS 1.2 is for load balancers and monitors that have nothing newer. */
    const bool is_set = SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
                        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1;

    ENSURE(is_set, "OpenSSL 3 has these");
    /* A stranger would choose ffdhe8192, which takes the loop for a tenth of a second. */
    (void)SSL_CTX_set1_groups_list(context, groups);
    /* A resumed session would outlive the authority that its client was verified with. */
    (void)SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_num_tickets(context, 0);
    (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    (void)SSL_CTX_set_max_cert_list(context, CLIENT_CHAIN_BYTES_MAX);
    SSL_CTX_set_verify_depth(context, CLIENT_CHAIN_DEPTH_MAX);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, trust_verify_agent);
    SSL_CTX_set_cert_verify_callback(context, verify_and_go_on, NULL);
    return context;
}

SSL *
http_tls_accept(SSL_CTX *context, const struct trust_material *material)
{
    SSL *session = SSL_new(context);
    BIO *in = BIO_new(BIO_s_mem());
    BIO *out = BIO_new(BIO_s_mem());

    if (session == NULL || in == NULL || out == NULL ||
        trust_material_use(material, session) != HA_OK) {
        SSL_free(session);
        BIO_free(in);
        BIO_free(out);
        return NULL;
    }
    SSL_set_bio(session, in, out);
    SSL_set_accept_state(session);
    return session;
}

bool
http_tls_put(SSL *session, const char *data, size_t len)
{
    return BIO_write(SSL_get_rbio(session), data, (int)len) == (int)len;
}

int
http_tls_read(SSL *session, char *out, size_t size, const char **why)
{
    ERR_clear_error();
    const int n = SSL_read(session, out, (int)size);
    const int error = SSL_get_error(session, n);

    *why = NULL;
    if (n > 0 || error == SSL_ERROR_WANT_READ) {
        return n > 0 ? n : 0;
    }
    if (error != SSL_ERROR_ZERO_RETURN) {
        const char *reason = ERR_reason_error_string(ERR_peek_error());

        *why = reason != NULL ? reason : "unknown error";
    }
    ERR_clear_error(); /* the thread's queue is shared with the peer link and libpq */
    return -1;
}

bool
http_tls_write(SSL *session, const void *data, size_t len, bool is_last)
{
    const bool is_written = len == 0 || SSL_write(session, data, (int)len) == (int)len;

    if (is_written && is_last) {
        (void)SSL_shutdown(session);
    }
    ERR_clear_error();
    return is_written;
}

bool
http_tls_has_input(const SSL *session)
{
    return SSL_pending(session) > 0 || BIO_ctrl_pending(SSL_get_rbio(session)) > 0;
}

const char *
http_tls_client_name(const SSL *session, char out[HTTP_CLIENT_NAME_MAX])
{
    const X509 *certificate = SSL_get0_peer_certificate(session);
    const long verdict = SSL_get_verify_result(session);

    out[0] = '\0';
    if (certificate == NULL) {
        return NULL;
    }
    if (verdict != X509_V_OK) {
        return X509_verify_cert_error_string(verdict);
    }
    X509_NAME *subject = X509_get_subject_name(certificate);
    const int len = X509_NAME_get_text_by_NID(subject, NID_commonName, out, HTTP_CLIENT_NAME_MAX);

    for (int i = 0; i < len; i++) {
        if (out[i] < ' ' || out[i] > '~') {
            out[i] = '?';
        }
    }
    if (len <= 0 &&
        (X509_NAME_oneline(subject, out, HTTP_CLIENT_NAME_MAX) == NULL || out[0] == '\0')) {
        (void)snprintf(out, HTTP_CLIENT_NAME_MAX, "(no subject)");
    }
    return NULL;
}
