/*
 * extension.h - gives an application's database an extension, in a session of the superuser.
 */
#ifndef HA_HACTL_APP_EXTENSION_H
#define HA_HACTL_APP_EXTENSION_H

#include "tools/hactl/app/script.h"
#include "tools/hactl/app/staging.h"

/* Refuses one that the server lacks. */
void extension_check(const struct sql *s, const char *name);

/* With those that it requires. One that exists stays where it is. `owner` gets a trusted
 * extension, and the use of its tables; "" is the owner of the database. */
void extension_create(const struct app *app,
                      const struct sql *s,
                      const char *name,
                      const char *schema,
                      const char *owner);

/* The same for a dump's CREATE EXTENSION, of which only the two names are used. A failure goes
 * into the report. */
void extension_create_as_dumped(struct staging *staging,
                                const struct script *statement,
                                const char *owner);

/* The same for each extension that only the model has. */
void extension_copy_all(struct staging *staging);

/* Makes the settings of all extensions known to a session, which then may use them in functions. */
void extension_load_libraries(const struct sql *s);

#endif
