/*
 * backup.h - what fills a repository and keeps it in order: WAL, backups, expiry and checks.
 *
 * A line of JSON tells the agent the range that can be restored: "from_s", and "until_s" with 0 for
 * an archive without a hole. Either is left out where it has not changed.
 */
#ifndef HA_HABACKUP_BACKUP_H
#define HA_HABACKUP_BACKUP_H

#include "base/err.h"
#include "tools/habackup/task.h"

#define BACKUP_SUSPECT 3 /* the backup was made, and is no proof of good data */

/* Archives one file. While that fails, the file task->fault says why. */
int backup_push(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Into each repository. Returns BACKUP_SUSPECT too. */
int backup_make(const struct task *task, struct err *said) HA_MUST_CHECK;

/* Checks the files and the archive of the chosen repository. */
int backup_verify(const struct task *task, struct err *said) HA_MUST_CHECK;

#endif
