/*
 * pg_collector.h - where PostgreSQL's logging collector writes, when one is needed.
 *
 * With HA_POSTGRES_LOG=file it writes a file for each day of the week. Otherwise it runs only for
 * csvlog and jsonlog, which PostgreSQL cannot write without it: then its files are named pipes, and
 * the agent forwards their records as it does the lines of standard error
 * (decision 27).
 * All of this is defaults. Settings that name a directory or a file stay in force.
 *
 * Functions of a part: see pg_parts.h.
 */
#ifndef HA_POSTGRES_LOG_PG_COLLECTOR_H
#define HA_POSTGRES_LOG_PG_COLLECTOR_H

#include "base/err.h"

struct pg_text;
struct postgres;

int pg_collector_open(struct postgres *pg, struct err *err) HA_MUST_CHECK;
void pg_collector_start(struct postgres *pg);
void pg_collector_add_defaults(const struct postgres *pg, struct pg_text *text);
void pg_collector_close(struct postgres *pg);

#endif
