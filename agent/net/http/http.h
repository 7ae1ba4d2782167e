/*
 * http.h - a small HTTP/1.1 server on the loop: for people, gateways, hactl.
 *
 * One port speaks TLS and plain HTTP: the first byte tells which. Requests are
 * bounded in size and time, connections in number, and clients in the time that
 * they take of the loop (http_crowd.h). An answer is given at once from what is
 * known, later through a ticket, or piece by piece as a stream.
 *
 * Threads: the loop's only. No callback runs inside a call of this header.
 * Memory:  a request is borrowed for the call; answers are copied.
 */
#ifndef HA_NET_HTTP_H
#define HA_NET_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/err.h"

#define HTTP_HEAD_MAX 16384
#define HTTP_TARGET_MAX 2048
#define HTTP_HEADERS_MAX 64
#define HTTP_BODY_MAX 65536
#define HTTP_LARGE_BODY_MAX (2 * 1024 * 1024) /* of a change of the document */
#define HTTP_LARGE_BODIES_MAX 4 /* at once: a body is read before its signature is checked */
#define HTTP_ANSWER_MAX (4 * 1024 * 1024)
#define HTTP_CONNECTIONS_MAX 256 /* of strangers */
#define HTTP_RESERVED_MAX 64     /* each: of this host, of members, of regular clients */
#define HTTP_STREAMS_MAX 64
#define HTTP_STREAM_SILENCE_MS 3000
#define HTTP_ADDRESS_MAX 48
#define HTTP_CLIENT_NAME_MAX 128

enum http_method {
    HTTP_METHOD_GET = 0,
    HTTP_METHOD_HEAD,
    HTTP_METHOD_OPTIONS,
    HTTP_METHOD_POST,
    HTTP_METHOD_PUT,
    HTTP_METHOD_PATCH,
    HTTP_METHOD_DELETE,
    HTTP_METHOD_COUNT,
};

struct http_request {
    enum http_method method;
    const char *method_text;
    const char *target; /* path and query as sent: what a signature covers */
    const char *path;   /* begins with '/', nothing in it is decoded; or "*" */
    const char *query;  /* after the '?', or "" */
    bool has_length;    /* a Content-Length was sent */
    bool is_keep_alive; /* the client wants to go on, and may */
    const char *body;   /* followed by a NUL that does not count */
    size_t body_len;
    char remote[HTTP_ADDRESS_MAX]; /* address of the client */
    bool is_tls;
    /* The common name (else the subject) of a verified client certificate, printable; or "". */
    char client_name[HTTP_CLIENT_NAME_MAX];
    size_t n_headers;
    struct {
        const char *name;
        const char *value;
    } headers[HTTP_HEADERS_MAX];
};

struct http_answer {
    int status;
    const char *content_type; /* NULL without a body */
    const void *body;
    size_t body_len;     /* above HTTP_ANSWER_MAX, the client gets an error 500 instead */
    const char *headers; /* more header lines, each with its CRLF; or NULL */
};

struct http_server;
struct http_exchange;
struct trust_material;

/* Names one deferred answer or stream; never dangles, and is never used again. */
struct http_ticket {
    uint64_t number;
};

/* How long a client may take, in milliseconds. */
struct http_limits {
    unsigned head_ms;     /* for a head, and between two requests of a connection */
    unsigned body_ms;     /* for head and body */
    unsigned deferred_ms; /* a deferred answer that is not there by then is 504 */
    unsigned write_ms;    /* to take an answer */
};

/* Why a client did not get what it came for, or not at once. */
enum http_refusal {
    HTTP_REFUSAL_NETWORK = 0, /* its address is not in http_config.networks */
    HTTP_REFUSAL_CROWDED,     /* its place went to another connection */
    HTTP_REFUSAL_DELAYED,     /* it had to wait for its turn */
    HTTP_REFUSAL_SLOW,        /* no complete request in time, or it did not read */
    HTTP_REFUSAL_MALFORMED,
    HTTP_REFUSAL_HANDSHAKE,
    HTTP_REFUSAL_CERTIFICATE, /* not valid: the client counts as one without */
    HTTP_REFUSAL_DENIED,      /* it was answered 401 or 403 */
    HTTP_REFUSAL_ACCEPT,      /* accept() failed */
    HTTP_REFUSAL_COUNT,
};

struct http_figures {
    uint64_t n_connections;                 /* open now */
    uint64_t n_refused[HTTP_REFUSAL_COUNT]; /* since the start */
};

struct http_config {
    uv_loop_t *loop;
    const char *host; /* address to bind, IPv4 or IPv6 literal */
    uint16_t port;
    const struct http_limits *limits; /* copied; NULL: 5, 10, 60, 10 seconds */
    /* Borrowed for the server's life; a connection uses what is in it then. NULL: TLS gets 400. */
    const struct trust_material *tls;
    /* Who may connect besides this host and members: CIDRs with commas between, borrowed for the
     * server's life. NULL or "": anybody. */
    const char *networks;
    void *data;
    /* Answers, defers or opens a stream before it returns; else the client is told 500. */
    void (*on_request)(void *data,
                       const struct http_request *request,
                       struct http_exchange *exchange);
    /* The client of a stream is gone, or does not read. Not called after http_stream_end() or
     * http_close(). May be NULL. */
    void (*on_stream_closed)(void *data, struct http_ticket ticket);
    /* Members have reserved places. May be NULL. */
    bool (*is_member)(void *data, const char *address);
    /* As in agent/net/peer/peer.h; may be NULL. */
    void (*on_log)(void *data, int level, const char *event, const char *text);
};

/* HA_EBUSY when the port is in use; the text names address and port. */
int http_open(const struct http_config *config,
              struct http_server **out,
              struct err *err) HA_MUST_CHECK;

/* Drops every connection; `closed` runs when the memory is freed. Tickets die with it. */
void http_close(struct http_server *server, void (*closed)(void *data), void *data);

/* One word, for a metric's label. */
const char *http_refusal_reason(enum http_refusal kind);

void http_get_figures(const struct http_server *server, struct http_figures *out);

/* The client has proved that it has a key: its address is treated like a member's for a while. */
void http_vouch(struct http_exchange *exchange);

/* Answers, once. HEAD and OPTIONS get the status and the headers, never a body. */
void http_answer(struct http_exchange *exchange, const struct http_answer *answer);

/* The answer comes later, through http_finish(). */
struct http_ticket http_defer(struct http_exchange *exchange);

/* False when the client is gone, was told 504, or has its answer already. */
bool http_finish(struct http_server *server,
                 struct http_ticket ticket,
                 const struct http_answer *answer);

/*
 * Answers 200 with a body that goes on until either side closes the connection. A stream never
 * loses its place, so the caller must limit those of clients that are not authenticated. False when
 * there is no stream: the client has been told 503 (HTTP_STREAMS_MAX are open) or 405 (the method
 * is not GET).
 */
bool http_stream_open(struct http_exchange *exchange,
                      const char *content_type,
                      struct http_ticket *out) HA_MUST_CHECK;

/*
 * Sends more of the body, also from inside on_request. False when the stream is closed. A client
 * that takes nothing for HTTP_STREAM_SILENCE_MS, or is HTTP_ANSWER_MAX behind, is dropped.
 */
bool http_stream_write(struct http_server *server,
                       struct http_ticket ticket,
                       const void *data,
                       size_t len);

/* Closes a stream after what was written. Harmless when it is closed already. */
void http_stream_end(struct http_server *server, struct http_ticket ticket);

/* The value of a header, its name in any case; NULL when it was not sent. */
const char *http_request_header(const struct http_request *request, const char *name);

/*
 * The value of `key` in a query, percent-decoded. False when it is not there, does not fit or
 * contains a NUL; `out` is "" then.
 */
bool http_query_get(const char *query, const char *key, char *out, size_t size);

#endif
