/*
 * Goal:   nobody proves to have a member's key but with that member's proof for this session.
 * Method: the bytes are a proof; and they are laid over a true one.
 */
#include <string.h>

#include "agent/net/peer/peer_proof.h"
#include "tests/unit/fuzz/fuzz.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const uint8_t OWN[KEY_BYTES] = {1};
    static const uint8_t SESSION[KEY_BYTES] = {2};
    static const uint8_t OTHER_SESSION[KEY_BYTES] = {3};
    uint8_t proof[PEER_PROOF_BYTES];
    struct member_key own;
    struct member_key shown;
    bool is_changed = false;

    REQUIRE(peer_proof_public(OWN, &own) && peer_proof_make(OWN, SESSION, proof), "a key");
    REQUIRE(!peer_proof_check(proof, sizeof proof, OTHER_SESSION, &shown),
            "a proof is not replayed");
    REQUIRE(!peer_proof_check(data, len, OTHER_SESSION, &shown) ||
                memcmp(&shown, &own, sizeof own) != 0,
            "a proof is not made up");
    for (size_t i = 0; i < len && i < sizeof proof; i++) {
        proof[i] ^= data[i];
        is_changed = is_changed || data[i] != 0;
    }
    REQUIRE((peer_proof_check(proof, sizeof proof, SESSION, &shown) &&
             memcmp(&shown, &own, sizeof own) == 0) != is_changed,
            "only the true proof passes");
    return 0;
}
