/*
 * pg_scripts.h - the init scripts, run as the entry point of the official postgres image runs them.
 *
 * One bash runs them all, because a script that is sourced leaves its variables and functions to
 * the later ones. That shell also stops the server at its end: a script may have restarted it.
 */
#ifndef HA_POSTGRES_PG_SCRIPTS_H
#define HA_POSTGRES_PG_SCRIPTS_H

#include <stdbool.h>

#include "base/err.h"

struct pg_job;
struct postgres;

/* Whether the directory of the scripts has anything in it. */
bool pg_scripts_exist(const struct postgres *pg);

/*
 * Refuses what would fail for certain: a script that PostgreSQL's user cannot read, wrong shell
 * syntax, a missing decompressor. Logs a warning for one that names pg_hba.conf. Runs none of them.
 * Blocks; only before the loop runs.
 */
int pg_scripts_judge(struct postgres *pg, struct err *err) HA_MUST_CHECK;

/*
 * Runs them on the job's server, of the directory `data`, whose socket is in `socket_dir`. With
 * HA_OK they have stopped that server.
 */
int pg_scripts_run(struct pg_job *job, const char *data, const char *socket_dir) HA_MUST_CHECK;

#endif
