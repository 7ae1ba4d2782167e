/*
 * drop.h - ends a PgBouncer's connections to servers that are gone, and may never answer.
 */
#ifndef HA_HAPOOL_PGBOUNCER_DROP_H
#define HA_HAPOOL_PGBOUNCER_DROP_H

#include "tools/hapool/pgbouncer/console.h"

/* Shuts down the sockets of `pooler` that lead to `nodes` (aim.h): only the clients that use them
 * get an error. How many; < 0 when the kernel does not hand them out. */
int drop_sockets(const struct hapool_config *config, pid_t pooler, uint32_t nodes, struct err *err);

/* The way without that right: KILL of each database that has such a connection, which disconnects
 * all of its clients. PgBouncer must not be paused. */
int drop_databases(const struct hapool_config *config,
                   struct console *console,
                   uint32_t nodes,
                   struct err *err) HA_MUST_CHECK;

#endif
