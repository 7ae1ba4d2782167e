/*
 * sessions.h - what processes without a database must know of the sessions.
 */
#ifndef HA_FENCE_SESSIONS_H
#define HA_FENCE_SESSIONS_H

#include <stdbool.h>

/* Finds the role that has the most, for a status that says why others are locked out. */
void fence_sessions_count(void);

/* The process at that place is logging in to the database in which the agent tries new sessions. */
bool fence_session_enters_postgres(int place);

void fence_init_sessions(void);

#endif
