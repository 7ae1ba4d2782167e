/*
 * pg_clone.h - a copy of another member's data directory takes PGDATA's place.
 *
 * Functions of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_CLONE_H
#define HA_POSTGRES_PG_CLONE_H

#include "base/err.h"

struct postgres;

int pg_clone_begin(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_clone_end(struct postgres *pg);

#endif
