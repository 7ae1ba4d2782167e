/*
 * death.h - the death certificate on the wire, and its seal (docs/internals/protocol.md, section
 * 3).
 *
 * Each run of an agent draws a secret, and its lease requests carry a one-way digest of it: the
 * seal. The certificate is that secret. It is shown when the agent and every process of its server
 * are gone, on a connection to the peer port that carries nothing else.
 *
 * Memory: the caller's.
 */
#ifndef HA_BASE_DEATH_H
#define HA_BASE_DEATH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define DEATH_SECRET_BYTES 32
#define DEATH_MAGIC "HWSRDED1" /* no TLS record begins like this */
#define DEATH_MAGIC_BYTES (sizeof DEATH_MAGIC - 1)
#define DEATH_WIRE_BYTES (DEATH_MAGIC_BYTES + DEATH_SECRET_BYTES)

/* All zero = none: no certificate fits it. */
struct death_seal {
    uint8_t bytes[32];
};

static inline void
death_encode(const uint8_t secret[DEATH_SECRET_BYTES], uint8_t out[DEATH_WIRE_BYTES])
{
    memcpy(out, DEATH_MAGIC, DEATH_MAGIC_BYTES);
    memcpy(out + DEATH_MAGIC_BYTES, secret, DEATH_SECRET_BYTES);
}

/* The secret within `bytes`, or NULL if they are no certificate. Only its seal tells whose. */
static inline const uint8_t *
death_decode(const uint8_t *bytes, size_t len)
{
    if (len != DEATH_WIRE_BYTES || memcmp(bytes, DEATH_MAGIC, DEATH_MAGIC_BYTES) != 0) {
        return NULL;
    }
    return bytes + DEATH_MAGIC_BYTES;
}

#endif
