/*
 * discard.h - drops a database in pieces, and without waiting forever.
 *
 * A standby replays DROP DATABASE in one step, during which all its reads wait. With thousands of
 * tables that takes many seconds, so the tables are dropped first, a few at a time (pace.h).
 *
 * From PostgreSQL 15 on, DROP DATABASE waits for every server process, and a process does not
 * answer while its client reads nothing. That client may be the pg_dump that feeds this command.
 */
#ifndef HA_HACTL_APP_DISCARD_H
#define HA_HACTL_APP_DISCARD_H

#include "tools/hactl/app/app.h"

/* Only for a database whose name shows that it is incomplete. It reports no error. */
void discard_tables(const struct app *app, const char *database);

/* The database may be missing. `control` is the application's session, with any `err`. */
void discard_database(const struct app *app, const struct sql *control, const char *database);

#endif
