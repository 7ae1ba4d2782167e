/*
 * pg_neighbours.h - data directories near an empty PGDATA. Whoever mounts a volume with a database
 * and forgets to set PGDATA must not get an empty cluster beside it.
 *
 * Blocks for a bounded number of directory entries.
 */
#ifndef HA_POSTGRES_PG_NEIGHBOURS_H
#define HA_POSTGRES_PG_NEIGHBOURS_H

#include <stddef.h>

#include "agent/postgres/common/pg_limits.h"

#define PG_NEIGHBOURS_MAX 4

struct pg_neighbours {
    size_t n;
    char paths[PG_NEIGHBOURS_MAX][PG_PATH_MAX];
};

/*
 * Searches the directory that holds PGDATA, or the one above it if that is named after a major
 * version, three levels deep. Data that the agent is making, and the clusters that Debian's
 * postgresql-common manages, do not count.
 */
void pg_neighbours_find(const char *pgdata, struct pg_neighbours *found);

#endif
