/*
 * node_internal.h - the parts of a node, for the files of this folder alone.
 *
 * Each file calls only those below it:
 *
 *   node.c     life, the turn with its callbacks
 *   propose.c  proposals: own, forwarded, and those of followers
 *   change.c   membership and leadership transfer
 *   io.c       raft_io: messages in, clock, term and vote
 *   io_load.c  raft_io: load, bootstrap, recover
 *   io_disk.c  raft_io: the queue of disk work
 *   poll.c     what follows every call into libraft
 *   io_held.c  successes of followers that may not count yet
 *   io_send.c  raft_io: messages out
 *   sender.c   who may speak to this node, and of what
 *   view.c     what a node answers about itself
 *   report.c   log lines, and the end
 *
 * The rule behind all of it: libraft is entered from the top of the loop only, never from one of
 * its own callbacks; its callbacks write down what happened and node_poll() acts on it.
 */
#ifndef HA_RAFT_NODE_INTERNAL_H
#define HA_RAFT_NODE_INTERNAL_H

#include "base/err.h"
#include "base/log_level.h"
#include "raft/compat.h"
#include "raft/configuration.h"
#include "raft/fsm.h"
#include "raft/guard.h"
#include "raft/message.h"
#include "raft/node.h"
#include "store/disk/log.h"

#define SNAPSHOT_THRESHOLD 512          /* entries between two snapshots; the state is small */
#define SNAPSHOT_TRAILING 1024          /* entries kept behind one: a snapshot is rarely sent */
#define SNAPSHOT_LARGE_BYTES (4U << 20) /* the same two while the document is large */
#define SNAPSHOT_LARGE_TRAILING 8
#define INSTALL_TIMEOUT_MS 2000
#define CATCH_UP_ROUNDS 100
#define CATCH_UP_ROUND_MS 10000
#define PROPOSALS_MAX RAFT_SERVERS_MAX
#define WAITING_MAX 64 /* messages that wait for term and vote; more are lost, as on any network */

enum disk_kind {
    DISK_VOTE,
    DISK_APPEND,
    DISK_TRUNCATE,
    DISK_SNAPSHOT_PUT,
    DISK_SNAPSHOT_GET,
    DISK_WORK, /* raft_io.async_work */
};

/* One piece of disk work. The worker sees the fields up to `err`, the loop all of them. */
struct disk_op {
    struct raft_disk_job job;
    enum disk_kind kind;
    struct log *log;
    uint64_t term;             /* of the node when libraft asked */
    uint64_t vote;             /* VOTE */
    uint64_t index;            /* APPEND: of the first entry; TRUNCATE: of the first that goes */
    struct log_entry *entries; /* APPEND; the data belong to libraft until its callback */
    size_t n;
    struct log_snapshot snapshot; /* PUT, GET */
    uint64_t trailing;
    void *configuration; /* PUT: behind snapshot.configuration */
    struct raft_buffer *bufs;
    void *memory; /* GET: behind snapshot */
    int rc;
    struct err err;

    struct raft_node *node;
    struct disk_op *next;
    bool is_install; /* PUT: of a leader's snapshot */
    void *req;       /* libraft's request, by kind */
    union {
        raft_io_append_cb append;
        raft_io_snapshot_put_cb put;
        raft_io_snapshot_get_cb get;
        raft_io_async_work_cb work;
    } cb;
};

/* A send that libraft waits to hear of. */
struct sent {
    struct sent *next;
    struct raft_io_send *req;
    raft_io_send_cb cb;
    int status;
};

/* A message that leaves when term and vote are on disk. */
struct waiting {
    char to[HA_ADDRESS_MAX];
    size_t len;
    uint8_t bytes[];
};

/* A server as the leader knows it: a notice of a commit goes out behind what was sent last. */
struct sent_mark {
    uint64_t id;
    uint64_t index;         /* last entry sent */
    uint64_t term;          /* and its term */
    uint64_t acked;         /* it has stored up to here */
    uint64_t told;          /* the commit index that it was told when it could use it */
    int64_t short_since_ms; /* each answer since then has shown less than `acked`; 0 = none has */
};

/* A success that guard G1 holds back. */
struct held_result {
    uint64_t id;
    char address[HA_ADDRESS_MAX];
    struct raft_append_entries_result result;
};

/* A command on its way into the leader's log. */
struct proposal {
    bool is_local;
    uint64_t from_id;
    char from[HA_ADDRESS_MAX];
    uint64_t request;
    int64_t deadline_ms;
    size_t len;
    uint8_t *bytes; /* from malloc() */
};

struct proposals {
    struct proposal queue[PROPOSALS_MAX]; /* [0] is the one in the log, if is_submitted */
    uint32_t n;
    bool is_submitted;
    bool is_answered; /* libraft's callback came; rc and index hold */
    int rc;
    uint64_t index;
    struct raft_apply req;
};

enum local_phase {
    LOCAL_FREE,
    LOCAL_NEW,
    LOCAL_QUEUED,    /* in our own queue: we lead */
    LOCAL_FORWARDED, /* at the leader */
    LOCAL_APPLYING,  /* answered; our own state follows at once */
};

/* The one proposal of this member. */
struct local {
    enum local_phase phase;
    uint64_t request;
    uint64_t leader;
    uint64_t term;
    uint64_t index;
    int rc;
    int64_t deadline_ms;
    void (*done)(void *data, int rc);
    void *data;
    size_t len;
    uint8_t *bytes; /* from malloc(); they stay until the next one */
};

enum change_kind { CHANGE_NONE, CHANGE_ADD, CHANGE_PROMOTE, CHANGE_REMOVE };

/* Requests are part of the node: libraft may look at one after its callback. */
struct change {
    enum change_kind kind;
    bool is_submitted;
    bool is_answered;
    int role; /* that CHANGE_PROMOTE gives */
    int status;
    uint64_t id;
    char address[HA_ADDRESS_MAX];
    struct raft_change req;
    bool wants_transfer;
    uint64_t transfer_to;
    struct raft_transfer transfer;
};

struct raft_node {
    struct raft raft;
    struct raft_io io;
    struct fsm fsm;
    struct raft_env *env;
    uint64_t id;
    /* What is written to a member of another era is addressed to nobody: the id on the envelope
     * is the member's, turned by this. */
    uint64_t era;
    struct consensus_callbacks callbacks;
    void (*on_apply)(void *data, uint64_t index, const void *bytes, size_t len, int rc);
    struct err err; /* of the last failure below raft_io */

    bool is_started;
    bool is_failed;
    bool is_fatal_told;
    bool is_polling;
    bool is_closing;
    bool is_closed; /* libraft released the node of its memory */
    void (*closed)(void *data);
    void *closed_data;
    raft_io_close_cb io_closed;

    /* Disk. */
    struct log *log;
    uint64_t vote;           /* given in the guard's term; 0 = nobody */
    uint32_t n_votes_queued; /* 0 = the disk has that term and that vote */
    uint64_t last_index;     /* of the log once all queued work is done */
    struct disk_op *disk_head;
    struct disk_op *disk_tail;
    bool is_disk_busy;    /* disk_head is with the env */
    bool is_installing;   /* a leader's snapshot is being written */
    bool is_snapshotting; /* any snapshot is */
    struct configuration_history history;

    /* Network. */
    raft_io_tick_cb tick_cb;
    raft_io_recv_cb recv_cb;
    struct sent *sent_head;
    struct sent *sent_tail;
    struct waiting *waiting[WAITING_MAX];
    uint32_t n_waiting;
    struct sent_mark marks[RAFT_SERVERS_MAX];
    struct held_result held[RAFT_SERVERS_MAX];
    uint32_t n_held;
    struct {
        bool is_set;
        uint64_t term;
        uint64_t index; /* the log equals the leader's up to here if libraft accepts it */
    } matching;         /* the append or snapshot that libraft is looking at */
    struct {
        uint64_t index;
        uint64_t term;
    } snapshot_read; /* the snapshot that libraft is being handed, to send it */
    bool is_mute;    /* successes are not sent: they would answer an older term's leader */
    struct {
        uint64_t n;
        int64_t told_ms;
        unsigned n_told;    /* since then */
        uint32_t digest;    /* of the last one, which is not repeated */
    } complaints;           /* of messages that were refused */
    int64_t appended_at_ms; /* by any leader of the term, also one that it does not know yet */
    int64_t led_until_ms;   /* so long the last word of a leader of the configuration counts */
    struct {
        int64_t since_ms;
        uint64_t from_term;
    } rise;       /* of the term in the current second */
    uint8_t *out; /* MESSAGE_BYTES_MAX */
    unsigned snapshot_threshold;
    unsigned snapshot_trailing;

    /* Role. */
    struct raft_guard guard;
    struct raft_barrier barrier;
    uint64_t barrier_term; /* of the leadership whose first entry is in the log; 0 = none */
    bool is_ready;
    uint64_t commit_seen;
    unsigned n_lost_elections; /* in a row, since the last pre-vote */
    struct raft_view view;     /* as last told */

    struct proposals proposals;
    struct local local;
    struct change change;
};

/* report.c */
/* It cannot go on; on_fatal follows from the next turn. */
void node_fail(struct raft_node *node, const char *what, const struct err *err);
void node_log(const struct raft_node *node, int level, const char *event, const char *fmt, ...)
    HA_PRINTF(4, 5);

/* view.c */
bool node_is_leader(const struct raft_node *node);
/* It has no vote, and no leader has spoken to it for two election time-outs. */
bool node_has_lost_leader(const struct raft_node *node);
bool change_is_pending(const struct raft_node *node);

/* poll.c */
/* After every call into libraft from the top of the loop. */
void node_poll(struct raft_node *node);

/* io.c */
void io_init(struct raft_node *node);
void io_receive(struct raft_node *node, const char *from, const void *body, size_t len);
/* G6: before a tick, which may make a single voter the leader. */
void io_begin_own_term(struct raft_node *node);
/* G8: before a tick, which begins the next election if the time of this one is over. */
void io_end_lost_elections(struct raft_node *node);

/* io_send.c */
void io_send_init(struct raft_node *node);
/* Tells libraft of its finished sends. */
void io_finish_sends(struct raft_node *node, bool is_canceled);
/* Term and vote are on disk, or never will be: what waited for them is sent, or dropped. */
void io_finish_waiting(struct raft_node *node, bool is_canceled);
/* The commit index to all followers that have the entry, without waiting for a heartbeat. */
void io_send_commit(struct raft_node *node);
/* A follower has stored the log up to there. */
void io_note_ack(struct raft_node *node, uint64_t id, uint64_t index);
/* G11: a follower's answer says that its log ends there. True if it has lost confirmed entries. */
bool io_note_log_end(struct raft_node *node, uint64_t id, uint64_t last_index);

/* io_held.c */
/* G1: keeps a success that may not count yet. */
void io_hold_result(struct raft_node *node, const struct raft_message *m);
/* G1: what was held back, once it may count. */
void io_release_held(struct raft_node *node);

/* sender.c */
/* False: refused, and told. Of a term that leaps *m becomes a step towards it. */
bool sender_is_plausible(struct raft_node *node, struct raft_message *m, const char *from);
/* "FROM sent WHY", once a minute at most, with the count of all that were refused. */
void sender_complain(struct raft_node *node, const char *event, const char *from, const char *why);
/* True when that id is heard from that address. */
bool sender_is_known(const struct raft_node *node, uint64_t id, const char *from);
/* Why that server may not propose this command to the leader, or NULL. */
const char *sender_proposal_fault(const struct raft_node *node,
                                  uint64_t id,
                                  const char *from,
                                  const struct command *command);

/* io_load.c */
void io_load_init(struct raft_node *node);

/* propose.c */
void propose_receive(
    struct raft_node *node, const char *from, uint8_t type, const void *body, size_t len);
void propose_step(struct raft_node *node);
void propose_free(struct raft_node *node);

/* change.c */
void change_step(struct raft_node *node);

#endif
