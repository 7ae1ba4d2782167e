/*
 * client.h - PostgreSQL's own programs, connected to an application's database on the primary.
 */
#ifndef HA_HACTL_APP_CLIENT_H
#define HA_HACTL_APP_CLIENT_H

#include <limits.h>

#include "tools/hactl/app/app.h"

/* The program of the server's major, where this machine has it; else the one of PATH. */
void client_find(const struct app *app, const char *name, char out[PATH_MAX]);

/* Returns the process of pg_dump, for client_end_dump(). It writes to `out`. */
pid_t client_start_dump(const struct app *app, const char *option, int out);
void client_end_dump(struct app *app, pid_t pid);

#endif
