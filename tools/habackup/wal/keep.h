/*
 * keep.h - before data are rewound or replaced: saves the commits that only they have.
 */
#ifndef HA_HABACKUP_KEEP_H
#define HA_HABACKUP_KEEP_H

#include "base/err.h"
#include "tools/habackup/task.h"

/* Only after HA_OK may task->pgdata be changed. For a new case it prints the summary. The first
 * argument is a value of HA_DIVERGED, or "urgent": auto, while commits wait for the member. The
 * second is "by-hand", "by-history", or "lossless": by history, and commits that have waited for
 * standbys need no copy of the data, because no client was told of them. */
int keep_diverged(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
