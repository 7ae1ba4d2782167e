/*
 * warnings.h - this agent's findings in the forms that are older than the list of findings.
 */
#ifndef HA_API_WARNINGS_H
#define HA_API_WARNINGS_H

#include <jansson.h>

#include "agent/api/api_picture.h"
#include "agent/api/metrics_page.h"

/* Adds the lists "drift" and "alerts". */
void warnings_put_status(json_t *status, const struct picture *p);

/* hawser_drift and hawser_warnings. */
void warnings_put_metrics(struct metrics_page *page, const struct picture *p);

#endif
