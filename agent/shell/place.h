/*
 * place.h - what the agent needs of the place where it runs, checked before anything starts.
 *
 * A container decides what its root may do and what lies on a disk; the shipped ones are right.
 */
#ifndef HA_SHELL_PLACE_H
#define HA_SHELL_PLACE_H

#include "base/err.h"

struct config;

/* Refuses where root may not do what PostgreSQL under another user takes. Warns where the lease
 * page would lie on a disk: HA_RUN_DIR must be there. */
int place_check(const struct config *config, struct err *err) HA_MUST_CHECK;

/* For --check: refuses what place_check(), place_secure() and the making of the directories would,
 * as far as can be seen without changing anything. */
int place_foresee(const struct config *config, struct err *err) HA_MUST_CHECK;

/* Gives up all capabilities that the agent does not use, and the gaining of privileges by setuid
 * programs, for its children as well. Before any thread is started. */
void place_drop_privileges(void);

/* PostgreSQL's user cannot touch the agent's state or the lease page: own_dir.h. Both directories
 * must be there. */
int place_secure(const struct config *config, struct err *err) HA_MUST_CHECK;

#endif
