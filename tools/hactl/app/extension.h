/*
 * extension.h - gives an application's database an extension, in a session of the superuser.
 */
#ifndef HA_HACTL_APP_EXTENSION_H
#define HA_HACTL_APP_EXTENSION_H

#include "tools/hactl/app/app.h"

/* Refuses one that the server lacks. */
void extension_check(const struct sql *s, const char *name);

/* With those that it requires. One that exists stays where it is. */
void
extension_create(const struct app *app, const struct sql *s, const char *name, const char *schema);

/* The same for pg_dump's CREATE EXTENSION, of which only the two names are used. */
void extension_create_as_dumped(const struct app *app, const struct sql *s, const char *statement);

/* The same for each extension of another database. */
void extension_copy_all(const struct app *app, const struct sql *from, const struct sql *to);

#endif
