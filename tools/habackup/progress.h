/*
 * progress.h - tells the agent how far pgBackRest is, in the words of pg_basebackup --progress.
 */
#ifndef HA_HABACKUP_PROGRESS_H
#define HA_HABACKUP_PROGRESS_H

#include "tools/habackup/confine.h"

/* Runs a backup or a restore to its end, as process_run() does. `confine` may be NULL. */
int progress_run(const char *const argv[],
                 const struct confine *confine,
                 struct err *err) HA_MUST_CHECK;

#endif
