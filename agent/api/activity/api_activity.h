/*
 * api_activity.h - one server's part of GET /hawser/activity: docs/reference/http-api.md.
 */
#ifndef HA_API_ACTIVITY_H
#define HA_API_ACTIVITY_H

#include <jansson.h>

/* `measured` is the result of agent/postgres/activity/pg_activity.h. `application` is the name of
 * the only database or role that is wanted, or "". Returns a new reference of bounded size. */
json_t *api_activity_json(const json_t *measured,
                          const char *name,
                          const char *address,
                          const char *application);

#endif
