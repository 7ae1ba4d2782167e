/*
 * api_site.h - the cluster's role between two sites, in /hawser/status and /metrics, and the
 * requests that change it.
 */
#ifndef HA_NET_API_SITE_H
#define HA_NET_API_SITE_H

#include <jansson.h>

#include "agent/api/api_picture.h"
#include "agent/api/metrics_page.h"

/* The key "site"; nothing where there is no other site and never was one. */
void api_site_put(json_t *status, const struct picture *picture);

void api_site_put_metrics(struct metrics_page *page, const struct picture *picture);

/* The body of REQUEST_PROMOTE or REQUEST_DEMOTE. False: `refusal` is the answer. */
bool api_site_parse(const json_t *body, struct event *out, struct api_answer *refusal);

#endif
