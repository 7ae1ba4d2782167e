/*
 * http_tls.h - the TLS of one HTTP connection, as bytes in and bytes out.
 *
 * A client is always asked for a certificate. One that is not valid does not end the handshake:
 * the client then has no name, and can be told in an answer what it lacks.
 *
 * Memory: a session is freed with SSL_free().
 */
#ifndef HA_NET_HTTP_TLS_H
#define HA_NET_HTTP_TLS_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stddef.h>

#include "agent/net/http/http.h"
#include "trust/material.h"

/* Versions, ciphers and options; for SSL_CTX_free(). */
SSL_CTX *http_tls_context(void);

/* NULL without memory. */
SSL *http_tls_accept(SSL_CTX *context, const struct trust_material *material);

/* Keeps bytes from the network; no work is done on them yet. False without memory. */
bool http_tls_put(SSL *session, const char *data, size_t len);

/*
 * Goes on with the handshake, and decrypts. The number of bytes, 0 when more input is needed, or
 * -1 at the end: `*why` is then a constant text, or NULL after an orderly close.
 */
int http_tls_read(SSL *session, char *out, size_t size, const char **why);

/* Encrypts; with `is_last` the close is announced as well. False when the session is broken. */
bool http_tls_write(SSL *session, const void *data, size_t len, bool is_last);

/* True when input is left that http_tls_read() has not returned. */
bool http_tls_has_input(const SSL *session);

/* Fills in http_request.client_name. Returns what is wrong with the certificate, or NULL. */
const char *http_tls_client_name(const SSL *session, char out[HTTP_CLIENT_NAME_MAX]);

#endif
