/*
 * diverged.h - what is done with a case that was kept: see cases.h.
 *
 * The id is the verb's argument. Each writes into `said` what came of it, also after HA_OK.
 */
#ifndef HA_HABACKUP_DIVERGED_H
#define HA_HABACKUP_DIVERGED_H

#include "base/err.h"
#include "tools/habackup/task.h"

/* Prints a line of JSON for each relation and each transaction. The server knows the names. */
int diverged_show(const struct task *task, struct err *said) HA_MUST_CHECK;

int diverged_discard(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Starts a read-only server on the kept data, prints a line of JSON, and waits for its end. */
int diverged_open(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Archives the WAL of all cases, as far as it is safe yet. */
int diverged_archive(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
