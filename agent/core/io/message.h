/*
 * message.h - what agents say to each other beside Raft, and its bytes.
 *
 * The link has authenticated the sender's address before any of this is read, and says kind and
 * length of each message. Decoders are bounded.
 *
 * Versions: two of them talk to each other for as long as an update takes
 * (docs/internals/versions.md). A new field goes to the end of its message or block, behind a
 * MAY_END, and the comment of the field says what holds where it is missing. What a later version
 * added is skipped; a value of an enum that only it knows reads as the one that is named UNKNOWN or
 * UNCLEAR, and a kind that only it knows as MESSAGE_UNKNOWN.
 *
 * Memory: plain data, but for the WAL of a piece.
 */
#ifndef HA_CORE_MESSAGE_H
#define HA_CORE_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/core/io/health.h"
#include "agent/core/io/mile_facts.h"
#include "agent/core/io/pg_facts.h"
#include "agent/core/io/rule_limits.h"
#include "base/death.h"
#include "base/err.h"
#include "store/state/state.h"

/* The size of a sender's buffer. Receivers accept up to PEER_MESSAGE_MAX. */
#define MESSAGE_BYTES_MAX 4096 /* MESSAGE_MILE_PIECE takes the bytes of its WAL more */
#define MESSAGE_VERSION_MAX 24 /* the text of a program's version, with its NUL */

/* Numbers on the wire: they equal enum peer_type's of the same name. */
enum message_type {
    MESSAGE_UNKNOWN = 0, /* of a later version; never sent */
    MESSAGE_STATUS,
    MESSAGE_PROBE,
    MESSAGE_PROBE_ANSWER,
    MESSAGE_LEASE_REQUEST,
    MESSAGE_LEASE_GRANT,
    MESSAGE_RELEASE,
    MESSAGE_MILE_ASK,
    MESSAGE_MILE_PIECE,
    MESSAGE_TYPE_COUNT,
};

/* How the holder's commits stand. */
enum sync_phase {
    SYNC_PHASE_NONE = 0, /* HA_SYNC=off, or it holds no reign */
    SYNC_PHASE_HELD,     /* as many standbys as are wanted have each commit */
    SYNC_PHASE_LESS,     /* fewer, but at least one */
    SYNC_PHASE_CHANGING, /* the rule is not on record yet, or standbys are reconnecting */
    SYNC_PHASE_WAITING,  /* commits wait: too few standbys stream */
    SYNC_PHASE_ALONE,    /* HA_SYNC=on, and no standby is left: asynchronous */
    SYNC_PHASE_FOREIGN,  /* somebody else changed synchronous_standby_names: being put back */
    SYNC_PHASE_UNASKED,  /* synchronous_commit of the whole server waits for no standby's disk */
    SYNC_PHASE_UNCLEAR,  /* what a later version says: nothing is promised by it; never sent */
    SYNC_PHASE_COUNT,
};

/* The last mile: the WAL of a primary that is dead, as its agent offers it. */
struct mile_offer {
    uint64_t reign; /* that it was opened under; 0 = nothing is offered */
    uint32_t timeline;
    uint64_t end_lsn;    /* of its last whole record; 0 = not known yet */
    uint64_t most_bytes; /* HA_LAST_MILE, also without an offer; 0 = off, or it cannot be read */
    uint32_t most_ms;    /* HA_LAST_MILE_MS */
    bool is_final;       /* the reign is over: no server will write more of that timeline */
    uint64_t torn_lsn;   /* pages of a torn record behind its end reach up to here; 0 = not said */
};

/* Which standby shall get that WAL, and up to where; 0 = none. */
struct mile_order {
    uint64_t member;
    uint64_t lsn;
};

/* What a standby was given of it. */
struct mile_taken {
    uint64_t lsn; /* its WAL is on disk up to here, replayed or not; 0 = it was given none */
    uint64_t bytes;
    uint64_t failed_reign; /* under which it could not write a piece */
};

/*
 * Sent to every member each 100 ms and at once when something changed: what this
 * member sees, promises and has. A Raft leader's status also carries its
 * directive for a failover (docs/internals/protocol.md, section 4, "freeze").
 */
struct status {
/* NOLINTNEXTLINE(bugprone-macro-parentheses): it is the name of a field */
#define FIELD(type, name, wire, json) __typeof__(type) name;
#define INNER(name, wire, json)
#define MAY_END
#include "agent/core/io/status_fields.def"
#undef FIELD
#undef INNER
#undef MAY_END

    /* The last mile; not said: 0. The order is part of the leader's directive. */
    struct mile_offer mile_offer;
    struct mile_order mile_order;
    struct mile_taken mile_taken;

    struct wal_digest wal_digest;
};

/* A standby to which the other members make trial connections (struct pg_trial_facts). A delayed
 * one is never promoted, and may still have an old password. */
static inline bool
status_accepts_trials(const struct status *s)
{
    return s->pg.run == PG_RUN_UP && s->pg.is_in_recovery && !s->pg.lacks_snapshot &&
           s->delay_ms == 0;
}

/* "I belong to no cluster, or am out of touch with mine. What do you know of one, and of me?" */
struct probe {
    uint64_t id; /* 0 = none: it asks to be let in */
    uint64_t nonce;
    uint64_t digest; /* of the prober's declaration */
    char name[HA_NAME_MAX];
    char version[MESSAGE_VERSION_MAX];
    uint8_t level_highest; /* that its program speaks */
};

struct probe_answer {
    uint64_t asked; /* the question's nonce: only who lives at the address has seen it */
    uint64_t cluster_id;
    uint64_t nonce;  /* the answerer's own */
    uint64_t digest; /* of the answerer's declaration */
    bool is_empty;   /* "I am empty too, and know no earlier cluster" */
    bool is_bootstrapped;
    uint64_t founded; /* members_digest() of the list that it founded with, or is empty with */
    /* The prober as the answerer's cluster has it, as of these members: */
    uint64_t era;
    uint64_t members_generation;
    uint64_t your_id;    /* 0 = no member */
    uint64_t your_nonce; /* registered, or seen at the founding; 0 = neither */
    bool is_server;      /* not known to be outside of the committed configuration of Raft */
    char version[MESSAGE_VERSION_MAX];
    uint8_t level; /* of the answerer's cluster; 0 = it knows none */
};

/* Requests, grants and releases name the level whose rules they follow (docs/internals/protocol.md,
 * section 3). Whoever does not speak it does not act by them. */
struct lease_request {
    uint64_t reign;
    uint64_t holder;
    uint64_t seq;
    uint64_t members_generation;
    uint32_t lease_ms;
    uint8_t level;
    struct death_seal seal; /* whose certificate ends what is promised for it; not said: none */
};

struct lease_grant {
    uint64_t reign;
    uint64_t holder; /* whom it is granted to */
    uint64_t grantor;
    uint64_t seq;
    uint8_t level; /* the request's */
};

struct release {
    uint64_t reign;
    uint64_t holder;
    uint64_t seq; /* covers grants up to this one */
    uint8_t level;
};

struct mile_ask {
    uint64_t reign; /* of the offer */
    uint64_t asker;
    uint64_t from_lsn;
    uint64_t to_lsn;
};

struct mile_piece {
    uint64_t reign;
    uint64_t source;
    uint64_t end_lsn;
    bool is_last;         /* the offer ends there */
    const uint8_t *bytes; /* borrowed: after agent_message_decode() from its bytes */
    uint32_t len;         /* at most MILE_PIECE_MAX */
};

struct message {
    uint8_t type; /* enum message_type */
    union {
        struct status status;
        struct probe probe;
        struct probe_answer probe_answer;
        struct lease_request lease_request;
        struct lease_grant lease_grant;
        struct release release;
        struct mile_ask mile_ask;
        struct mile_piece mile_piece;
    };
};

/* The member id that a message names as its sender's; 0 = none. */
uint64_t agent_message_sender_id(const struct message *message);

/* Bytes written, or 0 when `size` is too small (MESSAGE_BYTES_MAX never is). */
size_t agent_message_encode(const struct message *message, void *out, size_t size);

/* HA_ECORRUPT for bytes that no agent_message_encode() made, of this version or a later one. */
int agent_message_decode(struct message *message, uint8_t type, const void *bytes, size_t len)
    HA_MUST_CHECK;

#endif
