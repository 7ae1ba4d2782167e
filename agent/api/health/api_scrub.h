/*
 * api_scrub.h - damage and the scrub, in /hawser/status and in /metrics.
 */
#ifndef HA_API_SCRUB_H
#define HA_API_SCRUB_H

#include <jansson.h>

struct metrics_page;
struct picture;
struct picture_member;

/* Adds the keys of which there is something to say to a member's object. */
void api_scrub_put(json_t *member, const struct picture *p, const struct picture_member *m);

void api_scrub_put_metrics(struct metrics_page *page, const struct picture *p);

#endif
