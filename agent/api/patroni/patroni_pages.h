/*
 * patroni_pages.h - /patroni, /cluster and /history, in the shapes that Patroni's monitors read.
 *
 * A key that Patroni has is left out where this agent does not know its value.
 * docs/reference/patroni-api.md
 *
 * Memory: each JSON is a new reference.
 */
#ifndef HA_NET_PATRONI_PAGES_H
#define HA_NET_PATRONI_PAGES_H

#include <jansson.h>

#include "agent/api/api_picture.h"

json_t *patroni_node_json(const struct picture *picture);
json_t *patroni_cluster_json(const struct picture *picture);
json_t *patroni_history_json(const struct picture *picture);

#endif
