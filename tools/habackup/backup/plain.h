/*
 * plain.h - the unencrypted part of the first repository. Decision 41
 *
 * A repository that ends in ENCRYPTED_FOLDER continues the one in the folder above it. Hawser
 * writes only to the encrypted part, but reads both parts as one catalog, and expires both.
 */
#ifndef HA_HABACKUP_PLAIN_H
#define HA_HABACKUP_PLAIN_H

#include <stdbool.h>

/* Call this after repository_open(). Nothing is ever written to that folder without encryption. */
void plain_open(void);

/* Whether the chosen repository is such a folder. */
bool plain_is_above(void);

/* With true, pgBackRest uses the unencrypted part until the next call with false. A repository
 * that is no such folder keeps its path, and only loses the passphrase. */
void plain_use(bool is_used);

#endif
