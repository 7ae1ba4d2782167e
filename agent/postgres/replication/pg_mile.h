/*
 * pg_mile.h - the jobs of the last mile, in the thread pool: a part (pg_parts.h).
 */
#ifndef HA_POSTGRES_PG_MILE_H
#define HA_POSTGRES_PG_MILE_H

#include "agent/core/io/mile_facts.h"

struct postgres;

/* Its result comes by the callback on_mile, never inside this call. One at a time. */
void pg_mile_begin(struct postgres *pg, const struct mile_job *job);

void pg_mile_open(struct postgres *pg);
void pg_mile_free(struct postgres *pg);

#endif
