/*
 * pooled.h - connections that rest in PgBouncer's pool do not keep a database from its owner.
 */
#ifndef HA_FENCE_POOLED_H
#define HA_FENCE_POOLED_H

struct Node;

/* Before a utility statement runs: ends those that it would fail on. */
void fence_end_pooled(const struct Node *statement);

#endif
