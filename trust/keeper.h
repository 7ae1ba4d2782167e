/*
 * keeper.h - an agent's current certificates: issued or read at its start, and kept valid.
 *
 * The materials stay at their addresses, so a listener keeps a pointer and hands it to
 * trust_material_use() for each connection. A change is made whole or not at all: after one that
 * failed the materials are as before, and `problem` says why.
 *
 * Clock:   the wall clock, given by the caller.
 * Threads: one.
 */
#ifndef HA_TRUST_KEEPER_H
#define HA_TRUST_KEEPER_H

#include <stdbool.h>

#include "trust/authority.h"
#include "trust/files.h"

#define TRUST_PATH_MAX 256
#define TRUST_RENEW_S (30 * TRUST_DAY_S) /* before its end, an issued certificate is replaced */
#define TRUST_WARN_S (7 * TRUST_DAY_S)   /* before its end, one from a file is a problem */

/* What the environment says; "" = not set. */
struct trust_config {
    char address[TRUST_ADDRESS_MAX];
    char names[TRUST_NAMES_MAX];
    char gateway_names[TRUST_NAMES_MAX];
    char ca_file[TRUST_PATH_MAX]; /* without `cert_file`: believed beside the derived CA */
    char cert_file[TRUST_PATH_MAX];
    char key_file[TRUST_PATH_MAX];
    char postgres_cert_file[TRUST_PATH_MAX]; /* "" = as `cert_file` */
    char postgres_key_file[TRUST_PATH_MAX];
};

/* One generation of the cluster secret; of length 0 where there is none. */
struct trust_secret {
    const uint8_t *bytes;
    size_t len;
};

struct trust_keeper {
    struct trust_material http;     /* its `cas` are what clients are told to believe */
    struct trust_material postgres; /* with a key of its own, since SQL can read it */
    char problem[HA_ERR_TEXT_MAX];  /* "" = none */

    /* The rest is keeper.c's. */
    struct trust_config config;
    struct trust_authority authorities[2]; /* the one that issues; one that is only believed */
    struct trust_material from_files[2];   /* the last good ones: for HTTP, for PostgreSQL */
    struct err files_err;                  /* of the last reading */
    uint64_t files_stamp;
    time_t files_read_at;
    time_t issued_at;
    bool is_stale; /* the materials do not follow from the above yet */
};

/* `secrets`: the generation in use, and the one that is merely accepted. */
int trust_keeper_open(struct trust_keeper *keeper,
                      const struct trust_config *config,
                      const struct trust_secret secrets[2],
                      time_t now,
                      struct err *err) HA_MUST_CHECK;
void trust_keeper_close(struct trust_keeper *keeper);

/* Other generations of the secret; the next refresh puts them in force. */
int trust_keeper_set_secrets(struct trust_keeper *keeper,
                             const struct trust_secret secrets[2],
                             struct err *err) HA_MUST_CHECK;

/* Reads files that changed, and renews what is due. True if the materials are new. */
bool trust_keeper_refresh(struct trust_keeper *keeper, time_t now);

/* When the first of the certificates in force expires. */
time_t trust_keeper_expiry(const struct trust_keeper *keeper);

/*
 * A gateway's certificate as PEM (for trust_text_free()), from its public key as PEM and its DNS
 * names, both of which may be hostile: HA_EINVAL. HA_EREFUSED where an own PKI issues them.
 */
int trust_keeper_issue_gateway(const struct trust_keeper *keeper,
                               const char *public_key,
                               const char *names,
                               time_t now,
                               char **out,
                               struct err *err) HA_MUST_CHECK;

#endif
