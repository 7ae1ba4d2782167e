/*
 * pg_rewind.h - data that left the cluster's history are taken back to where they left it.
 *
 * A job of the table of operations (postgres.c).
 */
#ifndef HA_POSTGRES_PG_REWIND_H
#define HA_POSTGRES_PG_REWIND_H

#include "base/err.h"

struct pg_job;

int pg_rewind(struct pg_job *job) HA_MUST_CHECK;

#endif
