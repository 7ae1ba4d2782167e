/*
 * reader_rights.h - the privileges of a read-only login in one database.
 *
 * They are granted once. From then on they are the owner's to change, and a database that replaces
 * the live one gives the login nothing that the live one withholds.
 */
#ifndef HA_HACTL_APP_READER_RIGHTS_H
#define HA_HACTL_APP_READER_RIGHTS_H

#include "tools/hactl/app/app.h"

/* For the live database, if the role is new or has never had a privilege there. */
void reader_rights_grant(const struct app *app, const char *role, bool is_new);

/* For `database`, which is about to replace the live one. */
void reader_rights_carry(const struct app *app, const char *role, const char *database);

void reader_rights_allow_connection(const struct app *app,
                                    const char *role,
                                    const char *database,
                                    bool is_allowed);

#endif
