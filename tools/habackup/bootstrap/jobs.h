/*
 * jobs.h - the scheduled jobs in a restored copy of another stack.
 *
 * A job can act outside its database, for example send mail or write to a foreign table. The
 * original still runs, so the copy would do that a second time (docs/guide/staging.md).
 */
#ifndef HA_HABACKUP_JOBS_H
#define HA_HABACKUP_JOBS_H

#include "tools/habackup/bootstrap/recovery.h"

/* Deactivates the jobs of pg_cron in the promoted server. `n_jobs` gets their number. */
int
jobs_deactivate_in_copy(const struct recovery *r, unsigned *n_jobs, struct err *err) HA_MUST_CHECK;

#endif
