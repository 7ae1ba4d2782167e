/*
 * peer.h - the one TLS port between agents: framed, authenticated, bounded messages.
 *
 * Every agent dials every other one and sends on the connection that it dialled;
 * what it accepted it only reads. TLS 1.3 with an external PSK per ordered pair of
 * members, derived from the cluster secret, so that nothing is parsed before both
 * ends have shown that they know the secret and who they are. Then each shows its own key
 * (peer_proof.h). The one exception is a death certificate (base/death.h): 40 bytes in place of a
 * handshake, which prove themselves.
 *
 * Delivery: in order per pair while a connection lasts, else lost. Nobody is told:
 *           every protocol above repeats itself.
 * Threads:  the loop's only. Callbacks never run inside peer_send().
 * Memory:   the caller's buffers are borrowed for the call.
 */
#ifndef HA_NET_PEER_H
#define HA_NET_PEER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/err.h"
#include "store/state/state.h"

#define PEER_MESSAGE_MAX (2048 * 1024) /* bytes of one message's body */

/* First byte range of the types says who reads them; see agent/core/io/message.h and raft/. */
enum peer_type {
    PEER_STATUS = 1, /* agent/core/io/message.h */
    PEER_PROBE,
    PEER_PROBE_ANSWER,
    PEER_LEASE_REQUEST,
    PEER_LEASE_GRANT,
    PEER_RELEASE,
    PEER_MILE_ASK,
    PEER_MILE_PIECE,
    PEER_FINDINGS = 31, /* agent/shell/findings/reports.h */
    PEER_RAFT = 32,     /* raft/: one libraft message */
    PEER_PROPOSE,       /* raft/: a command for the leader, */
    PEER_PROPOSED,      /* and what became of it */
    PEER_TYPE_COUNT,
};

struct peer_link;
struct secret;

/* Who knows the cluster's secret, and says that it is the member at `address`. */
struct peer_sender {
    const char *address;
    const char *source;                 /* where its connection comes from */
    const struct member_key *key;       /* that it has proved to have, or NULL */
    const struct member_key *key_there; /* that of the agent that answers at `address`, or NULL */
    bool is_unlisted;                   /* see `admits` */
};

struct peer_callbacks {
    void *data;
    /* Two agents may call themselves by one address; see peer_calls.h. All is borrowed. */
    void (*on_message)(
        void *data, const struct peer_sender *from, uint8_t type, const void *body, size_t len);
    /* May this address connect now, although it is not listed? It is heard, and not dialled.
     * NULL: never. */
    bool (*admits)(void *data, const char *address);
    /* Anybody has shown these DEATH_SECRET_BYTES as a death certificate. May be NULL. */
    void (*on_death)(void *data, const uint8_t *secret);
    /* The outgoing connection to `to` is up (true) or went down (false). */
    void (*on_connected)(void *data, const char *to, bool is_connected);
    /* One line for the log, already limited: a stranger is told of once a minute at most.
     * level: 0 error, 1 warn, 2 info, 3 debug. `event` is a stable snake_case word. */
    void (*on_log)(void *data, int level, const char *event, const char *text);
};

struct peer_config {
    uv_loop_t *loop;
    const char *self;        /* own member address, as the others list it */
    const char *listen_host; /* address to bind, e.g. own address or "0.0.0.0" */
    uint16_t port;           /* HA_PEER_PORT; the same on every member */
    const uint8_t *secret;   /* cluster secret; copied, wiped on close */
    size_t secret_len;
    const uint8_t *key; /* own private one, 32 bytes; copied. NULL: none is shown */
    struct peer_callbacks callbacks;
};

/* Binds and listens. HA_EBUSY when the port is in use (text names address and port). */
int
peer_open(const struct peer_config *config, struct peer_link **out, struct err *err) HA_MUST_CHECK;

/* Closes every connection; `closed` runs when all handles are gone and the memory is freed. */
void peer_close(struct peer_link *link, void (*closed)(void *data), void *data);

/*
 * The addresses that may connect and are dialled (own address is left aside). Connections of
 * members that are no longer listed are closed. n <= 2 * HA_MEMBERS_MAX.
 */
void peer_set_members(struct peer_link *link, const char *const addresses[], size_t n);

/* That listed address is dialled only when it calls, or when something is to be sent to it. */
void peer_set_dormant(struct peer_link *link, const char *address, bool is_dormant);

/* The generations of the cluster secret from now on. Connections of any other one are closed. */
void peer_set_secret(struct peer_link *link, const struct secret *secret);

/* While it holds, messages are collected; afterwards each member gets its own in one write. The
 * caller ends that before the loop waits again. */
void peer_hold(struct peer_link *link, bool is_holding);

/* False when nothing was queued: unknown address, not connected, or the queue is full. */
bool peer_send(struct peer_link *link, const char *to, uint8_t type, const void *body, size_t len);

/* Signs the SHA-256 digest of the text with this member's own key, as peer_proof_make() does.
 * False also for a link that has no key. */
bool peer_sign(const struct peer_link *link, const char *text, uint8_t *proof);

/* How long ago the kernel of that member last acknowledged something that was sent to it, which it
 * does also while its agent does not run. UINT32_MAX without a connection. */
uint32_t peer_acknowledged_ago_ms(struct peer_link *link, const char *address);

#endif
