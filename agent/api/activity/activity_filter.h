/*
 * activity_filter.h - narrows one server's part of GET /hawser/activity to one application.
 *
 * hactl uses it too, because an agent of release 0.6.0 ignores the name in a request.
 */
#ifndef HA_API_ACTIVITY_FILTER_H
#define HA_API_ACTIVITY_FILTER_H

#include <jansson.h>
#include <stdbool.h>

/* `name` is that of a database or a role. Returns whether the server knows the name. */
bool activity_filter_keep(const json_t *server, const char *name);

#endif
