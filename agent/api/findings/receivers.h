/*
 * receivers.h - who gets told, as far as the members report it. No URL is in here.
 */
#ifndef HA_API_RECEIVERS_H
#define HA_API_RECEIVERS_H

#include <jansson.h>

#include "agent/api/api_picture.h"

/* This agent's receivers; on an agent without any, such as a witness, those of another member.
 * A new reference. */
json_t *api_receivers_json(const struct picture *p);

#endif
