/*
 * api_outlook.h - this member's outlook in the status and in the metrics.
 *
 * A figure that was not measured is left out.
 */
#ifndef HA_API_OUTLOOK_H
#define HA_API_OUTLOOK_H

#include <jansson.h>

struct metrics_page;
struct picture;

/* Adds "outlook" to the status. */
void api_outlook_put(json_t *status, const struct picture *p);

void api_outlook_put_metrics(struct metrics_page *page, const struct picture *p);

#endif
