/*
 * pg_upgrade.h - runs the jobs of a major upgrade that the core orders.
 *
 * The program upgrade-job does what needs PostgreSQL's tools, as PostgreSQL's user; this writes the
 * stage before and after it. Such a job (pg_job.h) is no operation (pg_operation.h): some run
 * for long beside a server that serves. The callback on_upgrade tells its end.
 */
#ifndef HA_POSTGRES_PG_UPGRADE_H
#define HA_POSTGRES_PG_UPGRADE_H

#include "agent/core/io/upgrade_facts.h"
#include "base/err.h"

struct postgres;

/* Fails where the stage on disk cannot be read. */
int pg_upgrade_open(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/* As it was read at the start, or after the last job. */
struct upgrade_disk pg_upgrade_disk(const struct postgres *pg);

/* Begins a job, or with JOB_NONE ends the one that runs. */
void pg_upgrade_order(struct postgres *pg, const struct upgrade_order *order);

/* The lines for the operator since the last JOB_PREPARE, printable and each with its newline.
 * `number` is that job's attempt; 0 = it ran before the agent's start. */
const char *pg_upgrade_report(const struct postgres *pg, uint64_t *number);

#endif
