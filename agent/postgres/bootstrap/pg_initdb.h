/*
 * pg_initdb.h - an empty PGDATA becomes the first data directory of the cluster.
 *
 * A job of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_INITDB_H
#define HA_POSTGRES_PG_INITDB_H

#include "base/err.h"

struct pg_job;

int pg_initdb(struct pg_job *job) HA_MUST_CHECK;

#endif
