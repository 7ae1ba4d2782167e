/*
 * progress.h - tells the agent the phase of a job, and how far pgBackRest is. The figures have the
 * format of pg_basebackup --progress.
 */
#ifndef HA_HABACKUP_PROGRESS_H
#define HA_HABACKUP_PROGRESS_H

#include "base/phase.h"
#include "tools/habackup/process/confine.h"

/* `phase` is a PHASE_* code. The agent discards the figures that it has. */
void progress_begin_phase(const char *phase);

/* Runs a backup or a restore to its end, as process_run() does. `confine` may be NULL. */
int progress_run(const char *phase,
                 const char *const argv[],
                 const struct confine *confine,
                 struct err *err) HA_MUST_CHECK;

#endif
