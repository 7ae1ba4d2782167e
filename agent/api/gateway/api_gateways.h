/*
 * api_gateways.h - the gateways as the member that leads them sees them.
 *
 * Each JSON is a new reference.
 */
#ifndef HA_NET_API_GATEWAYS_H
#define HA_NET_API_GATEWAYS_H

#include <jansson.h>

#include "agent/api/api_picture.h"

/* An array. */
json_t *api_gateways_json(const struct picture *picture);

/* "as it is", "away", "standby" or "primary": enum gateway_want. */
const char *picture_want_text(uint8_t want);

#endif
