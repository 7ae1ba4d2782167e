/*
 * material.h - what one end of TLS needs: its certificate and key, and the CAs that it believes.
 *
 * Memory: a material owns its members; one that is all zero is empty. Texts are from malloc(),
 *         NULL without memory, and go back through trust_text_free(), which wipes them.
 */
#ifndef HA_TRUST_MATERIAL_H
#define HA_TRUST_MATERIAL_H

#include <openssl/ssl.h>
#include <time.h>

#include "base/err.h"

struct trust_material {
    X509 *cert;
    STACK_OF(X509) * chain; /* intermediate CAs; may be NULL */
    EVP_PKEY *key;
    STACK_OF(X509) * cas; /* of all generations that are valid */
};

void trust_material_free(struct trust_material *material);

/* Adds a reference to a CA, unless it is there. */
int trust_material_add_ca(struct trust_material *material, X509 *ca) HA_MUST_CHECK;

/* The CAs as a store to verify with, or NULL; the caller frees it. */
X509_STORE *trust_material_store(const struct trust_material *material);

/*
 * Gives a new connection certificate, key and CAs as they are now; it keeps its own references.
 * Whether the other end is verified stays with the caller (SSL_set_verify()).
 */
int trust_material_use(const struct trust_material *material, SSL *ssl) HA_MUST_CHECK;

/* When the certificate, or an intermediate one, expires. */
time_t trust_material_expiry(const struct trust_material *material);

enum trust_part {
    TRUST_PEM_CERT = 1, /* with its chain */
    TRUST_PEM_KEY = 2,
    TRUST_PEM_PUBLIC_KEY = 4,
    TRUST_PEM_CAS = 8,
};

/* The parts, or'ed, as one PEM text; only those need to be there. */
char *trust_material_pem(const struct trust_material *material, unsigned parts);
void trust_text_free(char *text);

#endif
