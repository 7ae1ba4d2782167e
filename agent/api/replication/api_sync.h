/*
 * api_sync.h - synchronous replication, as it is declared and as it is.
 *
 * Each JSON is a new reference.
 */
#ifndef HA_NET_API_SYNC_H
#define HA_NET_API_SYNC_H

#include <jansson.h>

#include "agent/api/api_picture.h"

json_t *api_sync_json(const struct picture *picture);

#endif
