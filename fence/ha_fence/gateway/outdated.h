/*
 * outdated.h - whether a pooled session is still what a new login would get.
 *
 * Pgpool-II asks that, and closes the connection itself. PgBouncer cannot ask, so the session ends.
 */
#ifndef HA_FENCE_OUTDATED_H
#define HA_FENCE_OUTDATED_H

struct Node;

void fence_init_outdated(void);

/* Before each utility statement. */
void fence_outdate_sessions(const struct Node *statement);

/* Before each utility statement. Does not return if it is the reset of a connection that PgBouncer
 * pools by session, and that must not get another client. */
void fence_end_if_outdated(const struct Node *statement);

#endif
