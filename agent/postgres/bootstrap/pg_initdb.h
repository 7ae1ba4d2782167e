/*
 * pg_initdb.h - an empty PGDATA becomes the first data directory of the cluster.
 *
 * Functions of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_INITDB_H
#define HA_POSTGRES_PG_INITDB_H

#include "base/err.h"

struct postgres;

int pg_initdb_begin(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_initdb_end(struct postgres *pg);

#endif
