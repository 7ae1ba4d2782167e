/*
 * api_status.h - what this agent sees, does and why: the paths below /hawser.
 *
 * Each JSON is a new reference.
 */
#ifndef HA_NET_API_STATUS_H
#define HA_NET_API_STATUS_H

#include <jansson.h>

#include "agent/api/api_picture.h"

json_t *api_status_json(const struct picture *picture);
/* The same without the findings, which gateways do not need. */
json_t *api_status_facts_json(const struct picture *picture);
json_t *api_readiness_json(const struct picture *picture);
json_t *api_reigns_json(const struct picture *picture);
json_t *api_explain_json(const struct picture *picture);

#endif
