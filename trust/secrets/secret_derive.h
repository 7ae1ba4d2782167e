/*
 * secret_derive.h - the secrets that follow from another one when nobody sets them.
 *
 * Every member and tool must come to the same bytes, in every version: nothing here can change.
 *
 * Memory: the caller's; it wipes what it no longer needs with key_wipe().
 */
#ifndef HA_NET_SECRET_DERIVE_H
#define HA_NET_SECRET_DERIVE_H

#include "trust/secrets/secret_text.h"

/* The cluster secret, out of the superuser's password. scrypt: 32 MB and a tenth of a second. */
int secret_derive_cluster(const struct secret_text *password,
                          struct secret_text *out) HA_MUST_CHECK;

/* The secret for the purpose of that name, out of the cluster secret: 64 hexadecimal digits. */
int secret_derive_purpose(const struct secret_text *cluster,
                          const char *name,
                          struct secret_text *out) HA_MUST_CHECK;

#endif
