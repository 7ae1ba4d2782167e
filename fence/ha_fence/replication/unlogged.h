/*
 * unlogged.h - a user's SET LOGGED during a switchover is not undone by the agent.
 *
 * The agent marks the tables that it makes logged (agent/postgres/replication/pg_unlogged_sql.h).
 * On such a table, SET LOGGED changes no catalog, so only the server can notice the statement.
 */
#ifndef HA_FENCE_UNLOGGED_H
#define HA_FENCE_UNLOGGED_H

#include <stdbool.h>

struct Node;

bool fence_unlogged_is_chosen(const struct Node *statement);

/* After such a statement: removes the marks of its table and of that table's sequences. */
void fence_unlogged_drop_marks(const struct Node *statement);

#endif
