/*
 * cause.h - why a repository fails, from the words of pgBackRest, libssh2 and the storage.
 *
 * Pure.
 */
#ifndef HA_HABACKUP_CAUSE_H
#define HA_HABACKUP_CAUSE_H

#include <stdbool.h>

#include "base/err.h"

enum cause {
    CAUSE_UNKNOWN = 0,
    CAUSE_FULL,
    CAUSE_NO_NAME,
    CAUSE_OFF,
    CAUSE_LOGIN,
    CAUSE_HUNG_UP,
    CAUSE_NO_RIGHTS,
    CAUSE_EMPTY,
    CAUSE_NO_WAL,
    CAUSE_CERTIFICATE,
    CAUSE_CLOCK,
    CAUSE_NO_BUCKET,
    CAUSE_REGION,
    CAUSE_NO_DELETE,
    CAUSE_HTTP,
    CAUSE_NOT_ENCRYPTED,
    CAUSE_NO_PASSPHRASE,
    CAUSE_WRONG_PASSPHRASE,
};

/* The code of an error that cause_explain() has written. */
#define CAUSE_EXPLAINED HA_EUNREACHABLE

/* `error` has all lines of pgBackRest's error. */
enum cause cause_of(const char *error, bool has_passphrase);

/* pgBackRest's own first line does not help with an HTTP request or with encryption. For those,
 * this writes the cause with the provider's error code into `out`, which may be NULL. */
bool cause_explain(const char *error, bool has_passphrase, struct err *out);

/* Completes "the repository ...". */
const char *cause_text(enum cause cause);

#endif
