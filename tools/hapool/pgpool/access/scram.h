/*
 * scram.h - both parts of SCRAM-SHA-256 (RFC 5802, RFC 7677), as PostgreSQL speaks it.
 *
 * A proof and the role's verifier together give the client's key, and that key logs in elsewhere.
 * The module is pure: the caller brings the nonces, and carries the messages.
 *
 * Errors: false or NULL for a malformed message, which may be any bytes.
 * Memory: the caller's, who wipes keys and exchanges.
 */
#ifndef HA_HAPOOL_PGPOOL_SCRAM_H
#define HA_HAPOOL_PGPOOL_SCRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SCRAM_NAME "SCRAM-SHA-256"
#define SCRAM_KEY 32
#define SCRAM_SALT_MAX 192
#define SCRAM_TEXT_MAX 1024

struct scram_verifier {
    char salt[SCRAM_SALT_MAX]; /* "s=...,i=..."; "" = there is no verifier */
    uint8_t stored[SCRAM_KEY];
    uint8_t server[SCRAM_KEY];
};

struct scram_keys {
    struct scram_verifier verifier;
    uint8_t client[SCRAM_KEY];
};

/* What a server brings to an exchange. */
struct scram_offer {
    const char *salt;
    const char *nonce;
    uint8_t channel[64]; /* the hash of the server's certificate (RFC 5929) */
    unsigned n_channel;  /* 0 = there is no channel to bind */
};

/* One exchange. */
struct scram {
    char first[SCRAM_TEXT_MAX]; /* the client's, without its header */
    char challenge[SCRAM_TEXT_MAX];
    char last[SCRAM_TEXT_MAX]; /* the client's, without its proof */
    uint8_t proof[SCRAM_KEY];
};

bool scram_read_verifier(const char *rolpassword, struct scram_verifier *out);
bool scram_derive(const char *password, const char *salt, struct scram_keys *out);

/* Of an exchange that has its challenge. */
const char *scram_salt(const struct scram *x);

/* The server's last message. */
void scram_sign(const struct scram *x, const struct scram_keys *keys, char out[SCRAM_TEXT_MAX]);

/* As a server, in this order. scram_list() returns the size of the list of mechanisms. The next two
 * take the bodies of SASLInitialResponse and SASLResponse. scram_recover() is false, and leaves
 * `out` alone, unless the proof fits that verifier. */
size_t scram_list(const struct scram_offer *offer, const char **list);
bool scram_challenge(struct scram *x, const struct scram_offer *offer, const char *body, size_t n);
bool scram_take_proof(struct scram *x, const char *body, size_t n);
bool scram_recover(const struct scram *x, const struct scram_verifier *v, struct scram_keys *out);

/* As a client, in this order. scram_begin() returns the size of the body of SASLInitialResponse,
 * and scram_take_challenge() the salt. PostgreSQL ignores `name`, which must have no comma. */
size_t scram_begin(struct scram *x, const char *name, const char *nonce, char out[SCRAM_TEXT_MAX]);
const char *scram_take_challenge(struct scram *x, const char *challenge);
bool scram_prove(struct scram *x, const struct scram_keys *keys, char out[SCRAM_TEXT_MAX]);

#endif
