/*
 * pg_data.h - what lies in the data directory while no server runs: whose it is, and whether it
 * was shut down.
 *
 * The facts tell it, and so does the log where it cannot be read.
 */
#ifndef HA_POSTGRES_PG_DATA_H
#define HA_POSTGRES_PG_DATA_H

#include "agent/core/io/pg_facts.h"

struct pg_job;
struct postgres;

/* Facts of a stopped server, then PG_RUN_STOPPED, then `done` (may be NULL). Uses the tool. */
void pg_data_look(struct postgres *pg, void (*done)(struct postgres *pg));

/* From a job that has moved PGDATA aside: PG_DATA_TORN for a rewind, PG_DATA_EMPTY to keep it as
 * old data. */
void pg_data_report_moved(struct pg_job *job, enum pg_data data);

#endif
