/*
 * peer_view.h - what was last heard from each other address. Only peer_view.c changes it.
 *
 * Clock:  everything is noted at core->now.
 * Memory: part of struct core.
 * Errors: none. While the table is full, nothing is noted of a further address.
 */
#ifndef HA_CORE_PEER_VIEW_H
#define HA_CORE_PEER_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/core/io/message.h"
#include "base/mono.h"

struct core;

struct peer_view {
    char address[HA_ADDRESS_MAX]; /* "" = free entry */
    bool is_heard;
    bool is_dead; /* its death certificate came after its last status */
    struct mono heard_at;
    struct status status;
    bool has_answered; /* a probe */
    struct mono answered_at;
    struct probe_answer answer;
    bool has_probed; /* it has an empty state directory and asks */
    struct mono probed_at;
    struct probe probe;
    struct mono asked_at; /* by the governor: who is there? */
    uint64_t n_unknown;   /* messages of a kind that only its later version knows */
    uint64_t nonce;       /* of the member itself, as it spoke last, and from where */
    struct mono spoke_at;
    char source[HA_ADDRESS_MAX];
    uint64_t other_cluster; /* that the agent there has named last, and when: other_cluster.h */
    struct mono other_cluster_at;
    /* Another agent that calls itself by this address: rules_double.c. */
    struct {
        bool is_sure; /* the member spoke again after it */
        uint64_t nonce;
        struct mono heard_at;
        char source[HA_ADDRESS_MAX];
    } other;
};

#define CORE_PEERS_MAX (2 * HA_MEMBERS_MAX)

/* The entry of that address, which is made if there is none; NULL if the table is full. An address
 * that is no member's gives up its entry after a minute of silence. */
struct peer_view *core_peer_at(struct core *core, const char *address);

/* A message of that kind came from the address. */
void peer_note_status(struct core *core, const char *address, const struct status *status);
void peer_note_probe(struct core *core, const char *address, const struct probe *probe);
void peer_note_answer(struct core *core, const char *address, const struct probe_answer *answer);
void peer_note_unknown(struct core *core, const char *address);

/* The agent there belongs to that cluster, which is not this member's. */
void peer_note_other_cluster(struct core *core, const char *address, uint64_t cluster_id);

/* The agent there is proven dead. */
void peer_note_death(struct core *core, const char *address);

/* The governor sent a probe there. */
void peer_note_asked(struct core *core, const char *address);

/* The following three need an entry. The member itself spoke, from `source`. */
void peer_note_member(struct core *core, const char *address, uint64_t nonce, const char *source);
/* Another agent spoke in its name; `nonce` is 0 if the message has none. */
void peer_note_other(struct core *core, const char *address, uint64_t nonce, const char *source);
/* Both are active at the same time. */
void peer_note_double(struct core *core, const char *address);

#endif
