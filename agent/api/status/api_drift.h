/*
 * api_drift.h - where the members differ from what is declared, and what to do about it.
 */
#ifndef HA_NET_API_DRIFT_H
#define HA_NET_API_DRIFT_H

#include <jansson.h>

#include "agent/api/api_picture.h"

/* A new array, which the caller owns. Each entry has "address", "name", "what" and "do". */
json_t *api_drift_json(const struct picture *picture);

#endif
