/*
 * gateway_role.h - recognises the roles with which gateways log in.
 */
#ifndef HA_FENCE_ACCESS_GATEWAY_ROLE_H
#define HA_FENCE_ACCESS_GATEWAY_ROLE_H

#include <stdbool.h>
#include <string.h>

#include "trust/secrets/pooler_login.h"

/* The name may be NULL. */
static inline bool
fence_is_gateway_role(const char *name)
{
    return name != NULL && strncmp(name, POOLER_GROUP "_", strlen(POOLER_GROUP "_")) == 0;
}

#endif
