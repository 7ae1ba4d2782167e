/*
 * conversation.h - follows the messages of one server connection, and says when it is idle.
 *
 * The module is pure: it only looks at bytes, which may be cut anywhere and may be anything. Each
 * Sync, Query and FunctionCall is owed one ReadyForQuery, but a server ignores a Query after an
 * extended error, and a Sync during COPY. So answers are matched with their requests, and a request
 * is written off only when the server has certainly ignored it. In doubt a connection is busy.
 */
#ifndef HA_HAPOOL_PGPOOL_CONVERSATION_H
#define HA_HAPOOL_PGPOOL_CONVERSATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MESSAGE_HEAD_SIZE 5     /* its type and its length */
#define CONVERSATION_QUEUE 4096 /* with more unanswered requests, none is written off */

/* One direction of a connection. All zeroes is the state before a message. */
struct stream {
    uint8_t start[40]; /* of the current message, or of the last one; padded with zeroes */
    uint64_t at;       /* so many bytes of the current message have passed */
};

enum copy_in {
    COPY_IN_NONE = 0,
    COPY_IN_RUNNING,
    COPY_IN_FAILED,    /* the server may or may not have read the Syncs that came meanwhile */
    COPY_IN_RECOVERED, /* it is ready again, and the next statement's answer will tell */
};

struct conversation {
    struct stream requests;
    struct stream answers;
    uint64_t n_owed;      /* ReadyForQuery messages; never too low */
    uint8_t status;       /* of the last ReadyForQuery: I, T or E */
    bool needs_sync;      /* the last request was Parse, Bind, Describe, Execute or Close */
    bool is_answering;    /* an answer has come since the last ReadyForQuery */
    bool is_over;         /* after Terminate, or a message that breaks the protocol */
    bool needs_reset;     /* an answer has come since the last successful DISCARD ALL */
    bool has_lost_track;  /* the members below say nothing until the connection is idle */
    bool is_skipping;     /* the server discards requests up to a Sync */
    bool is_streaming;    /* from CopyBothResponse to ReadyForQuery */
    enum copy_in copy_in; /* COPY FROM STDIN */
    uint8_t current;      /* the type of the request that is being answered; 0 = none */
    unsigned first;
    unsigned n_queued;
    uint8_t queue[CONVERSATION_QUEUE]; /* the types of the requests after that one */
};

/* The size that a message's head claims, with the type. */
uint64_t message_size(const uint8_t *head);

/* How many bytes complete the current message, or first its head. */
uint64_t stream_missing(const struct stream *s);

/* Consumes bytes up to the end of a message. False if the bytes end first. */
bool stream_take(struct stream *s, const uint8_t **bytes, size_t *n);

/* For a new connection, whose first request is the startup packet. */
void conversation_begin(struct conversation *c);

/* Like stream_take(), for the bytes that go to the server, and for those that come from there. */
bool conversation_take_request(struct conversation *c, const uint8_t **bytes, size_t *n);
bool conversation_take_answer(struct conversation *c, const uint8_t **bytes, size_t *n);

/* The server has finished all requests with ReadyForQuery. A notification may be half read. */
bool conversation_is_answered(const struct conversation *c);

/* Also, no message is under way. Whoever sends the next request gets only its answers. */
bool conversation_is_idle(const struct conversation *c);

/* Idle, or the server has answered all that it can, and the client owes the rest of a request. */
bool conversation_awaits_client(const struct conversation *c);

/* Idle, outside a transaction, and without a client's state. */
bool conversation_is_clean(const struct conversation *c);

#endif
