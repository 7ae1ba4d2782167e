/*
 * drill.h - restores the newest backup with all later WAL, checks the copy, and removes it.
 */
#ifndef HA_HABACKUP_DRILL_H
#define HA_HABACKUP_DRILL_H

#include "base/err.h"
#include "tools/habackup/task.h"

/* In the chosen repository. Where task->into has no room for all databases, they take turns.
 * HA_ENOSPC: some fit in no turn, the others have passed, and the repository is verified. */
int drill_run(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
