/*
 * pg_rewind.h - data that left the cluster's history are taken back to where they left it.
 *
 * Functions of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_REWIND_H
#define HA_POSTGRES_PG_REWIND_H

#include "base/err.h"

struct postgres;

int pg_rewind_begin(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_rewind_end(struct postgres *pg);

#endif
