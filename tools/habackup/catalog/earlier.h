/*
 * earlier.h - whether a new, empty cluster would hide one that has backups in the repositories.
 */
#ifndef HA_HABACKUP_EARLIER_H
#define HA_HABACKUP_EARLIER_H

#include "base/err.h"
#include "tools/habackup/task.h"

/* Prints {"earlier": ID} for the latest cluster whose backups have the name task->stack, or no
 * name. If it prints nothing, only HA_OK means that there is no such cluster. */
int earlier_find(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
