/*
 * Goal:   scram.c survives any message, and only the one right proof yields a key.
 * Method: the bytes take the place of each message, of a salt and of a verifier in turn.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/pgpool/access/scram.h"

#define SALT "s=c2FsdA==,i=1"
#define KEY "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY="

const unsigned fuzz_n_random = 1000;

/* A right exchange, up to the proof. */
static struct {
    struct scram client;
    struct scram server;
    struct scram_keys keys;
    char initial[SCRAM_TEXT_MAX];
    size_t n_initial;
    char last[SCRAM_TEXT_MAX];
} right;

static void
prepare(void)
{
    const struct scram_offer offer = {.salt = SALT, .nonce = "ours"};

    if (right.n_initial == 0) {
        right.n_initial = scram_begin(&right.client, "", "theirs", right.initial);
        REQUIRE(scram_challenge(&right.server, &offer, right.initial, right.n_initial) &&
                    scram_take_challenge(&right.client, right.server.challenge) != NULL &&
                    scram_derive("password", SALT, &right.keys) &&
                    scram_prove(&right.client, &right.keys, right.last),
                "the two parts fit");
    }
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char BOUND[] = SCRAM_NAME "-PLUS\0\0\0\0\036p=tls-server-end-point,,n=,r=a";
    static const char VERIFIER[] = SCRAM_NAME "$1:c2FsdA==$" KEY ":" KEY;
    const char *const seeds[] = {
        right.initial, BOUND, right.server.challenge, right.last, VERIFIER, SALT};

    prepare();
    if (n >= HA_COUNT_OF(seeds)) {
        return 0;
    }
    const size_t len = n == 0 ? right.n_initial : n == 1 ? sizeof BOUND - 1 : strlen(seeds[n]);

    memcpy(out, seeds[n], MIN(size, len));
    return len;
}

static void
take_as_server(const char *body, size_t len)
{
    struct scram x = right.server;
    struct scram_keys keys;
    const bool is_in =
        scram_take_proof(&x, body, len) && scram_recover(&x, &right.keys.verifier, &keys);

    REQUIRE(is_in == (len == strlen(right.last) && memcmp(body, right.last, len) == 0),
            "exactly the right proof yields a key");
    fuzz_was_read |= is_in;
    for (unsigned n = 0; n <= 64; n += 64) {
        const struct scram_offer offer = {.salt = SALT, .nonce = "new", .n_channel = n};

        memcpy(x.proof, right.client.proof, SCRAM_KEY);
        if (scram_challenge(&x, &offer, body, len)) {
            REQUIRE(!scram_recover(&x, &right.keys.verifier, &keys), "no old proof fits");
            fuzz_was_read = true;
        }
    }
}

static void
take_as_client(const char *text)
{
    const char *rounds = strstr(text, ",i=");
    struct scram x = right.client;
    struct scram_keys keys;
    char out[SCRAM_TEXT_MAX];

    fuzz_was_read |= scram_take_challenge(&x, text) != NULL && scram_prove(&x, &right.keys, out);
    fuzz_was_read |= scram_read_verifier(text, &keys.verifier);
    if (rounds == NULL || strtol(rounds + 3, NULL, 10) < 10) { /* or one input takes minutes */
        fuzz_was_read |= scram_derive(text, text, &keys);
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);

    REQUIRE(text != NULL, "there is room for a test");
    prepare();
    take_as_server((const char *)data, len);
    take_as_client(text);
    free(text);
    return 0;
}
