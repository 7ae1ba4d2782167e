/*
 * http_access.h - which role a request needs, and which secret gives a role.
 *
 * Agents enforce it; hactl reads it to sign with no more than it needs.
 */
#ifndef HA_NET_HTTP_ACCESS_H
#define HA_NET_HTTP_ACCESS_H

#include "trust/requests/http_auth.h"
#include "trust/secrets/secrets.h"

struct http_route {
    const char *method;
    const char *path;
    enum http_role role;
};

/* The row of routes.def and its number, or NULL. `target` may have a query. With NULL for `method`
 * it is the first row that changes something. */
const struct http_route *http_route_find(const char *method, const char *target, size_t *row);

/* A change that is not listed needs an operator, to hear that. */
enum http_role http_access_role(const char *target, bool is_change);

enum secret_purpose http_access_secret(enum http_role role);

/* Adds a role's keys, the generation in use first. */
void
http_access_add_keys(struct http_keys *keys, enum http_role role, const struct secrets *secrets);

/* True for an open page that shows more to an observer (agent/api/status/api_public.h). */
bool http_access_has_details(const char *path);

#endif
