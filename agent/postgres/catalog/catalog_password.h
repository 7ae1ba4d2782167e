/*
 * catalog_password.h - compares the password in a file with the verifier that a role has.
 *
 * Threads: any. It reads a file and stretches the password, so it belongs in the thread pool.
 * Memory:  the password is wiped before it returns.
 */
#ifndef HA_POSTGRES_CATALOG_PASSWORD_H
#define HA_POSTGRES_CATALOG_PASSWORD_H

#include "base/err.h"

#define CATALOG_VERIFIER_MAX 256

/* Replaces `verifier` with one of that password, or with "" if it already is one. An error names
 * the file and never shows what is in it. */
int catalog_password_compare(const char *path,
                             char verifier[CATALOG_VERIFIER_MAX],
                             struct err *err) HA_MUST_CHECK;

#endif
