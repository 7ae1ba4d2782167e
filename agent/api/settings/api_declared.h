/*
 * api_declared.h - the part of the status about declared access, roles and databases.
 */
#ifndef HA_NET_API_DECLARED_H
#define HA_NET_API_DECLARED_H

#include <jansson.h>

#include "agent/api/api.h"

/* Adds to the status' object `agent` the keys that have something to say. */
void api_declared_put(json_t *agent, const struct api_declared *declared, bool is_public);

bool api_declared_has_catalog_problem(const struct api_declared *declared);

#endif
