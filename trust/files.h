/*
 * files.h - certificates of a company's own PKI: read from PEM files, and judged before use.
 *
 * An error names the variable, the file, what is wrong with it and what is allowed.
 */
#ifndef HA_TRUST_FILES_H
#define HA_TRUST_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "trust/material.h"

#define TRUST_FILE_MAX (1 << 20)

struct trust_files {
    const char *prefix; /* of the variables of `cert` and `key`: "HA_TLS" */
    const char *cert;   /* the certificate, then intermediate ones; "" = only `ca` is read */
    const char *key;
    const char *ca;      /* HA_TLS_CA_FILE */
    const char *address; /* which the certificate must name; NULL = any */
};

/* Reads all, and checks that they fit each other and are valid at `now`. Else `out` is empty. */
int trust_files_load(const struct trust_files *files,
                     time_t now,
                     struct trust_material *out,
                     struct err *err) HA_MUST_CHECK;

/* A number that changes when one of the files does. Cheap: it reads none of them. */
uint64_t trust_files_stamp(const struct trust_files *files);

/* All certificates of a PEM text; NULL if there is none, or one is damaged. */
STACK_OF(X509) * trust_certs_parse(const char *text, size_t len);

#endif
