/*
 * live.h - a short question to the member's own server.
 */
#ifndef HA_HABACKUP_LIVE_H
#define HA_HABACKUP_LIVE_H

#include "tools/habackup/task.h"

/* One value, to be freed; NULL if there is none, as from a server without a lease. */
char *live_ask(const struct task *task, const char *database, const char *sql);

#endif
