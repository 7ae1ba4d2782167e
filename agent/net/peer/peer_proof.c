#include "agent/net/peer/peer_proof.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <string.h>

#define SIGNATURE_BYTES (PEER_PROOF_BYTES - HA_KEY_BYTES)

bool
peer_proof_public(const uint8_t own[KEY_BYTES], struct member_key *out)
{
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, own, KEY_BYTES);
    size_t len = sizeof out->bytes;
    const bool is_made = key != NULL && EVP_PKEY_get_raw_public_key(key, out->bytes, &len) == 1;

    EVP_PKEY_free(key);
    return is_made;
}

bool
peer_proof_make(const uint8_t own[KEY_BYTES],
                const uint8_t binding[KEY_BYTES],
                uint8_t out[PEER_PROOF_BYTES])
{
    EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, own, KEY_BYTES);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    size_t key_len = HA_KEY_BYTES;
    size_t len = SIGNATURE_BYTES;
    const bool is_made = key != NULL && context != NULL &&
                         EVP_PKEY_get_raw_public_key(key, out, &key_len) == 1 &&
                         EVP_DigestSignInit(context, NULL, NULL, NULL, key) == 1 &&
                         EVP_DigestSign(context, out + HA_KEY_BYTES, &len, binding, KEY_BYTES) == 1;

    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    return is_made;
}

bool
peer_proof_check(const uint8_t *proof,
                 size_t len,
                 const uint8_t binding[KEY_BYTES],
                 struct member_key *out)
{
    if (len < PEER_PROOF_BYTES) {
        return false;
    }
    EVP_PKEY *key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, proof, HA_KEY_BYTES);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    const bool is_good =
        key != NULL && context != NULL &&
        EVP_DigestVerifyInit(context, NULL, NULL, NULL, key) == 1 &&
        EVP_DigestVerify(context, proof + HA_KEY_BYTES, SIGNATURE_BYTES, binding, KEY_BYTES) == 1;

    if (is_good) {
        memcpy(out->bytes, proof, sizeof out->bytes);
    }
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return is_good;
}
