/*
 * activity_sessions.h - who waits for whom, and who uses the connections.
 *
 * `measured` is the result of agent/postgres/activity/pg_activity.h. The findings and
 * GET /hawser/activity both use these functions, so they always agree.
 *
 * Memory: each function returns a new reference.
 */
#ifndef HA_API_ACTIVITY_SESSIONS_H
#define HA_API_ACTIVITY_SESSIONS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/command_name.h"

/* [{"command", "sessions"}] for each session that blocks others and waits for no lock itself. That
 * session is the first of "sessions", a tree in preorder whose entries have a "depth". */
json_t *activity_queues(const json_t *measured, const char *address);

/* [{"kind", "oid", "name", "limit", "used", "is_reached", "holders"}], with the largest holders
 * first. */
json_t *activity_connections(const json_t *measured);

/* The sessions whose transaction has been open for a second, and that wait for no lock. */
json_t *activity_running(const json_t *measured, const char *address);

/* The helpers below return no reference. */

int64_t activity_number(const json_t *row, const char *key);
bool activity_is(const json_t *row, const char *key, const char *text);

/* Whether a name can stand in a shell command and in SQL's double quotes without escaping. */
bool activity_is_plain(const char *name);

/* Begins a command whose statement follows. An application may have functions and operators with
 * the names of PostgreSQL's own, so the search path is set first. */
#define ACTIVITY_END_SESSIONS                                                                      \
    UNNAMED("hactl query -m %s --pinned -c \"SET search_path = pg_catalog; "                       \
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ")

#endif
