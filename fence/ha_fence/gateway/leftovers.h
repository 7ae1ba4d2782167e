/*
 * leftovers.h - state of a session that DISCARD ALL does not remove, and that the next client of a
 * pooled connection could notice.
 */
#ifndef HA_FENCE_LEFTOVERS_H
#define HA_FENCE_LEFTOVERS_H

#include <stdbool.h>

struct Node;

void fence_init_leftovers(void);

/* Before each utility statement. */
void fence_leftovers_note(const struct Node *statement);

/* Gives random() a new seed, when a gateway has taken the connection back from its client. */
void fence_leftovers_reseed(void);

/* The answer is exact only during a DISCARD ALL, or directly after it. */
bool fence_leftovers_remain(void);

#endif
