/*
 * peer_calls.h - the accepted connections of the peer link: who waits at the door, who may stay.
 *
 * Two connections can both be a member's: the older is a leftover when it is silent. When both
 * speak there are two agents of one name, as with a copied environment. Both stay then, for the
 * link cannot know which is the member: agent/core/membership/rules_double.c does, and hears that
 * one alone.
 *
 * Clock:  passed in.
 * Memory: the connections are their own (peer_conn.h); this is a list of them.
 */
#ifndef HA_NET_PEER_CALLS_H
#define HA_NET_PEER_CALLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/net/peer/peer_conn.h"

#define PEER_BUDGETS 32
#define PEER_SOURCES_KNOWN (2 * HA_MEMBERS_MAX)

struct peer_calls {
    struct peer_conn *first;           /* newest first, none of them closing */
    size_t n_pending;                  /* of them in handshake */
    uint64_t paid_at_ms[PEER_BUDGETS]; /* strangers' handshakes, by a hash of the address */
    char known[PEER_SOURCES_KNOWN][HA_ADDRESS_MAX]; /* where members have called from */
    size_t next_known;
    /* The address is a member's. */
    void *data;
    bool (*is_listed)(void *data, const char *address);
};

void peer_calls_add(struct peer_calls *calls, struct peer_conn *conn);
void peer_calls_remove(struct peer_calls *calls, struct peer_conn *conn);

/* A member has proved itself. */
void peer_calls_admit(struct peer_calls *calls, const struct peer_conn *conn, uint64_t now_ms);

/* `newest` was accepted: closes it if its address calls too often, or one of too many that wait. */
void peer_calls_make_room(struct peer_calls *calls, struct peer_conn *newest, uint64_t now_ms);

/* Closes who is silent, and who takes too long. */
void peer_calls_sweep(struct peer_calls *calls, uint64_t now_ms);

/* Some member calls here. */
bool peer_calls_has_member(const struct peer_calls *calls);

#endif
