/*
 * api_conditions.h - the members and the conditions that a request names. Pure, like api.h.
 */
#ifndef HA_NET_API_CONDITIONS_H
#define HA_NET_API_CONDITIONS_H

#include <jansson.h>

#include "agent/api/api_picture.h"
#include "agent/core/switchover/conditions.h"

/* By name or address. NULL also for a name that two members have. */
const struct picture_member *conditions_member(const struct picture *p, const char *who);

/* Reads Patroni's keys role, postgres_version and restart_pending. HA_EINVAL names the key. */
int conditions_read(const json_t *object,
                    struct restart_conditions *out,
                    struct err *err) HA_MUST_CHECK;

/* Adds those keys to an object. */
void conditions_put(json_t *object, const struct restart_conditions *conditions);

#endif
