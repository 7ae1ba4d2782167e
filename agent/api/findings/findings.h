/*
 * findings.h - the one list of what is wrong, which every tool only shows.
 *
 * An agent finds what it can see at the moment of the question, so the list never lags behind the
 * rest of the status. The reports of the other agents add what only those can see.
 *
 * Memory: each JSON is a new reference.
 */
#ifndef HA_API_FINDINGS_H
#define HA_API_FINDINGS_H

#include "agent/api/findings/finding.h"
#include "agent/api/gateway/gateway_roll.h"
#include "agent/api/metrics_page.h"

/* What this agent finds itself, with the facts for warnings.h, and without times. */
json_t *findings_seen_here(const struct picture *p);

/* The gravest come first. */
json_t *findings_json(const struct picture *p);

/* Those of that list that go into this agent's report. */
json_t *findings_to_report(const struct picture *p, const json_t *findings);

/* The board's, brought up to the moment of the picture. */
struct gateway_primary findings_gateway_primary(const struct picture *p);

void
findings_put_metrics(struct metrics_page *page, const struct picture *p, const json_t *findings);

#endif
