/*
 * backup_earlier.h - asks the backup repository for an earlier cluster, while this member has none.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_BACKUP_EARLIER_H
#define HA_SHELL_BACKUP_EARLIER_H

#include "agent/shell/agent.h"

/* True if this member could take part in creating an empty cluster, and has a repository. */
bool backup_earlier_is_needed(const struct config *config);

/* Gives the core an EVENT_REPOSITORY, and repeats that while the result prevents a new cluster. */
void backup_earlier_open(struct agent *agent);

#endif
