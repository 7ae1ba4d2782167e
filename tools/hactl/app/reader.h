/*
 * reader.h - an application's read-only login, the role NAME_readonly.
 *
 * It has ordinary grants and default privileges, because pg_read_all_data would also open pg_authid
 * and other databases. fence/ha_fence/access/read_only.h refuses the changes that privileges
 * cannot.
 *
 * Its password is derived from a key that only superusers can read. So the URL can be printed again
 * at any time, also after a restore, and needs no Docker secret.
 */
#ifndef HA_HACTL_APP_READER_H
#define HA_HACTL_APP_READER_H

#include "tools/hactl/app/app.h"

/* The role's name, or "" if the application has no read-only login; to be freed. */
char *reader_find(const struct app *app);

/* These three do nothing without a read-only login. The first is for a database that is about to
 * replace the live one, and the second for the one that was replaced. */
void reader_admit(const struct app *app, const char *database);
void reader_shut_out(const struct app *app, const char *database);

/* The data may be a copy, in which the original's password must not stay valid. */
void reader_forget_password(const struct app *app);

#endif
