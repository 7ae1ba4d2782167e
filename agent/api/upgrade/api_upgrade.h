/*
 * api_upgrade.h - a major upgrade in the status and the metrics, and the request for its steps.
 */
#ifndef HA_NET_API_UPGRADE_H
#define HA_NET_API_UPGRADE_H

#include <jansson.h>

#include "agent/api/api.h"
#include "agent/api/metrics_page.h"

/* Adds "upgrade" once there was one, and "postgres_majors" where this member has several. */
void api_upgrade_put(json_t *status, const struct core *core);

void api_upgrade_put_metrics(struct metrics_page *page, const struct core *core);

/* The body of POST /hawser/upgrade. False: `refusal` is the answer. */
bool api_upgrade_parse(const json_t *body, struct event *out, struct api_answer *refusal);

/* GET /hawser/upgrade/report, of lines that each end with a newline. */
void api_upgrade_report(const char *lines, uint64_t number, struct api_answer *out);

#endif
