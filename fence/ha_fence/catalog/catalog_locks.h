/*
 * catalog_locks.h - a user's statement waits while the agent changes the same object.
 *
 * PostgreSQL locks neither a role nor a database, schema or function for ALTER and GRANT. Of two
 * transactions that write the same catalog row, the second fails with "tuple concurrently updated".
 * These statements therefore lock the object's name first. Users' locks conflict only with the
 * agent's, and the agent stops waiting before PostgreSQL would end a user's statement as a deadlock
 * (SQL_SHORT_LOCK_WAITS in pg_sql.h).
 */
#ifndef HA_FENCE_CATALOG_LOCKS_H
#define HA_FENCE_CATALOG_LOCKS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* False if the statement needs no such lock. */
bool fence_catalog_lock(const Node *statement);

/* After the statement has succeeded. The locks that stay end with the transaction. */
void fence_catalog_unlock(const Node *statement);

#endif
