/*
 * pg_way.h - the ways into a server: which role and database a session tries after a refusal.
 *
 * Users may drop the database `postgres`, and lock the superuser out. The agent still has to make
 * checkpoints and slots, so it has a second choice for each (decision 12).
 *
 * Pure. A way is a set of the bits of enum pg_detour; 0 is the usual one.
 */
#ifndef HA_POSTGRES_PG_WAY_H
#define HA_POSTGRES_PG_WAY_H

#include <stdint.h>

#include "agent/core/io/pg_facts.h"

#define PG_SPARE_ROLE "hawser_agent" /* a superuser without a password, for the local socket */
/* Connections: for each member that there can be, two WAL senders and two sessions. */
#define PG_REPLICATION_LIMIT(has_readers) (4 * ((has_readers) ? HA_MEMBERS_MAX : HA_VOTERS_MAX))
#define PG_USUAL_DATABASE "postgres"
#define PG_SPARE_DATABASE "template1"

/* The detour that a refused connection calls for, or 0 where none would help. `text` is libpq's at
 * PQERRORS_VERBOSE, the only form that has the SQLSTATE; the server's language does not matter. */
uint8_t pg_way_around(const char *text);

/* Why a server lets no session into one database. */
enum pg_login_fault {
    PG_LOGIN_OTHER = 0,
    PG_LOGIN_LOCALE, /* this machine lacks the database's locale */
    PG_LOGIN_DATA,   /* its files are damaged or missing; or there is no such database */
};

/* From libpq's verbose message about a connection that has failed. */
enum pg_login_fault pg_way_fault(const char *text);

#endif
