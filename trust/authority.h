/*
 * authority.h - the cluster's CA, derived from its secret, and the certificates that it issues.
 *
 * Everybody with the secret comes to the same key and, byte for byte, the same certificate, so
 * nothing has to be stored or distributed. All keys are ECDSA P-256: channel binding needs the
 * digest of a certificate's signature, and Ed25519 has none.
 *
 * Clock:  the wall clock, given by the caller.
 * Memory: results are the caller's.
 */
#ifndef HA_TRUST_AUTHORITY_H
#define HA_TRUST_AUTHORITY_H

#include <openssl/x509.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "base/err.h"
#include "trust/subject.h"

#define TRUST_DAY_S ((time_t)86400)
#define TRUST_LIFE_S (90 * TRUST_DAY_S)
#define TRUST_BACKDATE_S TRUST_DAY_S /* for whoever's clock is behind the issuer's */

struct trust_authority {
    EVP_PKEY *key;
    X509 *cert;
};

/* The certificate is public and lets anybody test guesses: `secret` is strong, or stretched. */
int trust_authority_derive(const uint8_t *secret,
                           size_t len,
                           struct trust_authority *out,
                           struct err *err) HA_MUST_CHECK;

/* Harmless on one that is all zero, which it is afterwards. */
void trust_authority_free(struct trust_authority *authority);

/* A new random key, or NULL. */
EVP_PKEY *trust_key_new(void);

/* A certificate for the public half of `key`. HA_EINVAL: not P-256, or a name is not allowed. */
int trust_issue(const struct trust_authority *authority,
                const struct trust_subject *subject,
                EVP_PKEY *key,
                time_t now,
                X509 **out,
                struct err *err) HA_MUST_CHECK;

#endif
