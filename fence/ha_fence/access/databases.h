/*
 * databases.h - finds the database of a login, and lets the login wait while it is renamed.
 */
#ifndef HA_FENCE_DATABASES_H
#define HA_FENCE_DATABASES_H

#include <postgres_ext.h>

void fence_init_databases(void);

/* Returns InvalidOid, and leaves `connection_limit` unchanged, if there is no such database. */
Oid fence_database_find(const char *name, int *connection_limit);

#endif
