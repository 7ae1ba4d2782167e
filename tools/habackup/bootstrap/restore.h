/*
 * restore.h - the uses of a backup: a new cluster, a standby, and a copy to read.
 *
 * Each writes into `said` what came of it, also after HA_OK.
 */
#ifndef HA_HABACKUP_RESTORE_H
#define HA_HABACKUP_RESTORE_H

#include "base/err.h"
#include "tools/habackup/bootstrap/recovery.h"
#include "tools/habackup/catalog/plan.h"

/* Restores the plan's files, and replays to its target, as recovery_run() does. */
int restore_recover(struct plan *p, struct recovery *r, struct err *err) HA_MUST_CHECK;

/* Stops the server, and says how far it came. `rc` is that of what was done with it. */
int restore_finish(struct plan *p, struct recovery *r, int rc, struct err *said) HA_MUST_CHECK;

/* Makes task->into the data of a stopped primary, as they were at task->target. If that
 * needs another major version, it fails, and a line of JSON tells the agent that "major". */
int restore_primary(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Makes it the data of a stopped standby that has all WAL up to task->lsn. */
int restore_standby(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Restores task->target below task->into, serves it read-only until it has had no session for the
 * seconds of the argument, and removes it. task->lsn is the primary's position, or 0/0. */
int restore_open(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
