/*
 * verdict.h - what the findings come to: whether applications can write, and what is promised.
 */
#ifndef HA_API_VERDICT_H
#define HA_API_VERDICT_H

#include <jansson.h>

#include "agent/api/api_picture.h"
#include "agent/api/metrics_page.h"

/* The object "verdict" of docs/reference/http-api.md, for the list of findings_json(). A new
 * reference. */
json_t *verdict_json(const struct picture *p, const json_t *findings);

/* Adds "findings", "verdict", "receivers" and "expected_gateways" to the status. */
void verdict_put_status(json_t *status, const struct picture *p);

void verdict_put_metrics(struct metrics_page *page, const struct picture *p);

#endif
