/*
 * pg_find.h - everything that postgres_open() checks: names, paths, user, binaries, version,
 * owner of PGDATA. Changes nothing.
 */
#ifndef HA_POSTGRES_PG_FIND_H
#define HA_POSTGRES_PG_FIND_H

#include "base/err.h"

struct postgres;

/* First the user that PostgreSQL runs as, and the names and passwords. */
int pg_find_user(struct postgres *pg, struct err *err) HA_MUST_CHECK;
/* Then all else; fills pg->paths. */
int pg_find_all(struct postgres *pg, struct err *err) HA_MUST_CHECK;

#endif
