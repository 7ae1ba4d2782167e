/*
 * pg_clone.h - a copy of another member's data directory takes PGDATA's place.
 *
 * A job of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_CLONE_H
#define HA_POSTGRES_PG_CLONE_H

#include "base/err.h"

struct pg_job;

int pg_clone(struct pg_job *job) HA_MUST_CHECK;

#endif
