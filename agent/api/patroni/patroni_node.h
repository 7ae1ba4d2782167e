/*
 * patroni_node.h - a member in Patroni's terms: what its pages, metrics and health checks share.
 *
 * Pure.
 */
#ifndef HA_NET_PATRONI_NODE_H
#define HA_NET_PATRONI_NODE_H

#include "agent/api/api_picture.h"

/* The version of Patroni whose API this is; monitors compare it as a number. */
#define PATRONI_VERSION "4.1.0"
#define PATRONI_VERSION_NUMBER 40100

enum patroni_sync {
    PATRONI_ASYNC = 0, /* no commit waits for it; also the primary */
    PATRONI_SYNC,      /* every commit does */
    PATRONI_QUORUM,    /* commits wait for some of a set that it is in */
};

/* By the recorded set of synchronous standbys. `member` may be NULL. */
enum patroni_sync patroni_sync_of(const struct picture *p, const struct picture_member *member);

/* The state of this member's PostgreSQL as a word, and as the number that Patroni has for it. */
const char *patroni_state(const struct core *core);
unsigned patroni_state_number(const struct core *core);

/* Of this member: "streaming", "in archive recovery" or "". */
const char *patroni_replication_state(const struct picture *p);

/* When this agent last knew a leader of Raft, in Unix seconds; 0 = not since its start. */
uint64_t patroni_dcs_last_seen(const struct picture *p);

/* Reads "16kB", "10MB", "1GB", or bytes. False for any other text. */
bool patroni_parse_bytes(const char *text, uint64_t *out);

#endif
