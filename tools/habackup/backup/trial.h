/*
 * trial.h - whether this machine can use a repository, before a cluster exists.
 */
#ifndef HA_HABACKUP_TRIAL_H
#define HA_HABACKUP_TRIAL_H

#include "base/err.h"
#include "tools/habackup/task.h"

/* The arguments name two empty files: one that the machine before has left, which is read and
 * removed, and one to leave for the next machine. "-" is none; a file is written all the same. */
int trial_run(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
