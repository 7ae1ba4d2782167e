/*
 * http_access.h - which role a request needs, and which secret gives a role.
 *
 * Agents enforce it; hactl reads it to sign with no more than it needs.
 */
#ifndef HA_NET_HTTP_ACCESS_H
#define HA_NET_HTTP_ACCESS_H

#include "trust/requests/http_auth.h"
#include "trust/secrets/secrets.h"

/* `target` may have a query. A change that is not listed needs an operator. */
enum http_role http_access_role(const char *target, bool is_change);

enum secret_purpose http_access_secret(enum http_role role);

/* Adds a role's keys, the generation in use first. */
void
http_access_add_keys(struct http_keys *keys, enum http_role role, const struct secrets *secrets);

#endif
