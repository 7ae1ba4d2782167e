/*
 * subject.h - whom a certificate is for: how that is written into one, and read from one.
 *
 * One CA vouches for agents, servers and gateways, whose keys are not equally well kept: SQL can
 * read a server's. The organizational unit (OU) tells them apart.
 */
#ifndef HA_TRUST_SUBJECT_H
#define HA_TRUST_SUBJECT_H

#include <openssl/x509.h>
#include <stdbool.h>

#include "base/err.h"

#define TRUST_NAMES_MAX 1024 /* bytes of a list of names, with its NUL */
#define TRUST_ADDRESS_MAX 64

enum trust_kind {
    TRUST_OTHER = 0, /* none of the units below: a company's own certificate */
    TRUST_AGENT,     /* OU=hawser agent; for TLS servers and clients */
    TRUST_CLIENT,    /* OU=hawser client; for TLS clients only; `names` is its one name */
    TRUST_POSTGRES,  /* OU=hawser postgres */
    TRUST_GATEWAY,   /* OU=hawser gateway; DNS names only, as members are verified by address */
};

struct trust_subject {
    enum trust_kind kind;
    const char *address; /* the member's, to which loopback is added; not for a gateway */
    const char *names;   /* more DNS names and addresses, commas or blanks between; may be NULL */
};

/* HA_EINVAL, with the first of the names that this kind cannot have. */
int trust_names_check(const char *names, enum trust_kind kind, struct err *err) HA_MUST_CHECK;

/*
 * Applications trust the CA for every host, so a gateway gets only names that no public host can
 * have, and those in `listed`. Both results have room for all of `names`, which must be valid.
 */
void trust_names_sift(const char *names,
                      const char *listed,
                      char allowed[TRUST_NAMES_MAX],
                      char refused[TRUST_NAMES_MAX]);

/* Sets the subject and its alternative names. */
int
trust_subject_write(const struct trust_subject *subject, X509 *cert, struct err *err) HA_MUST_CHECK;

/* What a certificate says; it means something only if the certificate was verified. */
enum trust_kind trust_kind_of(const X509 *cert);

/*
 * A callback for SSL_CTX_set_verify() and SSL_set_verify(), for whoever expects an agent: on top
 * of the usual checks it refuses the certificates of servers and gateways.
 */
int trust_verify_agent(int is_verified, X509_STORE_CTX *store);

#endif
