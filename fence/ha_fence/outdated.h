/*
 * outdated.h - tells Pgpool-II whether a pooled session is still what a new login would get.
 */
#ifndef HA_FENCE_OUTDATED_H
#define HA_FENCE_OUTDATED_H

struct Node;

void fence_init_outdated(void);

/* Before each utility statement. */
void fence_outdate_sessions(const struct Node *statement);

#endif
