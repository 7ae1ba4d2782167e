/*
 * peer_proof.h - how one end of a connection shows that it has a member's own key.
 *
 * A proof is the public key (Ed25519) and its signature over a value that TLS exports for this
 * session and this end (RFC 8446, 7.5). It is of no use in any other session.
 *
 * Memory: the caller's.
 */
#ifndef HA_NET_PEER_PROOF_H
#define HA_NET_PEER_PROOF_H

#include <stdbool.h>

#include "store/state/state.h"
#include "trust/secrets/key.h"

#define PEER_PROOF_BYTES (HA_KEY_BYTES + 64)

/* The public half of a private key. False when OpenSSL fails. */
bool peer_proof_public(const uint8_t own[KEY_BYTES], struct member_key *out);

/* Signs `binding`. False when OpenSSL fails. */
bool peer_proof_make(const uint8_t own[KEY_BYTES],
                     const uint8_t binding[KEY_BYTES],
                     uint8_t out[PEER_PROOF_BYTES]);

/* True, with the key, for a proof of `binding`. What a later version appends is skipped. */
bool peer_proof_check(const uint8_t *proof,
                      size_t len,
                      const uint8_t binding[KEY_BYTES],
                      struct member_key *out);

#endif
