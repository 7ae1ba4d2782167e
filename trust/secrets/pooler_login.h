/*
 * pooler_login.h - the role that gateways log in as, which agents and gateways derive alike.
 *
 * A role has one password, and gateways do not change their secret at the same instant as the
 * primary. So each generation of the pooler's secret has a role of its own, and all rights belong
 * to the group that these are members of (decision 23).
 *
 * Memory: the caller's; it wipes a login with key_wipe() when done.
 */
#ifndef HA_NET_POOLER_LOGIN_H
#define HA_NET_POOLER_LOGIN_H

#include <stddef.h>

#include "base/err.h"

#define POOLER_GROUP "hawser_pooler"
#define POOLER_LOOKUP "hawser_verifier" /* a function in pg_catalog of every database */
#define POOLER_LOGINS_MAX 2

/* Neither text needs quoting anywhere. */
struct pooler_login {
    char user[sizeof POOLER_GROUP "_1a2b3c4d"];
    char password[64 + 1];
};

/* From a secret of at least one byte. PostgreSQL learns nothing that opens the agents' API. */
int pooler_login_derive(const void *secret, size_t len, struct pooler_login *out) HA_MUST_CHECK;

#endif
