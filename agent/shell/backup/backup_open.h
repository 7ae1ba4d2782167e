/*
 * backup_open.h - the backups as a temporary, read-only server on this member, and the answers of
 * /hawser/backups/open. docs/guide/backup-and-recovery.md
 *
 * The cluster records nothing of the copy, which ends with the agent.
 *
 * Threads: the loop's.
 */
#ifndef HA_SHELL_BACKUP_OPEN_H
#define HA_SHELL_BACKUP_OPEN_H

#include "agent/shell/agent.h"

/* Says how far the copy is, opens one, or closes it. No answer waits for habackup. */
void backup_open_on_request(struct agent *agent,
                            const struct http_request *request,
                            struct http_exchange *exchange);

/* The first call removes the copy that an earlier agent has left. Only on a database member. */
void backup_open_tidy(struct agent *agent);

/* The time for which a copy is open or being restored; NULL = there is none. */
const char *backup_open_time(const struct agent *agent);

#endif
