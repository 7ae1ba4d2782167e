/*
 * http_conn.h - one connection of the HTTP server; for http.c alone.
 *
 * An exchange is one connection with the request that it is busy with:
 * READING -> HANDLING -> (DEFERRED or STREAMING ->) WRITING -> READING again, or LINGERING.
 *
 * Threads: the loop's only.
 * Memory:  an exchange frees itself after http_conn_close(); the last handle frees the server.
 */
#ifndef HA_NET_HTTP_CONN_H
#define HA_NET_HTTP_CONN_H

#include <openssl/types.h>

#include "agent/net/http/http.h"
#include "agent/net/http/http_crowd.h"
#include "agent/net/http/http_log.h"
#include "agent/net/http/http_parser.h"
#include "agent/net/socket/door.h"

#define HTTP_READ_MAX 16384

enum exchange_state {
    EXCHANGE_READING = 0, /* the TLS handshake as well */
    EXCHANGE_HANDLING,    /* inside on_request */
    EXCHANGE_DEFERRED,
    EXCHANGE_STREAMING,
    EXCHANGE_WRITING,
    EXCHANGE_PAUSED,    /* answered, and the next request is here already: the sweep goes on */
    EXCHANGE_LINGERING, /* answered and shut down; what still comes is thrown away */
    EXCHANGE_CLOSING,
};

struct http_exchange {
    uv_tcp_t tcp;
    uv_shutdown_t shutdown;
    struct http_server *server;
    struct http_exchange *next; /* newest first */
    struct http_exchange *previous;
    struct http_source *source; /* NULL until it is let in */
    enum http_rank rank;
    enum exchange_state state;
    uint64_t since_ms; /* in this state */
    uint64_t ticket;   /* while DEFERRED or STREAMING */
    SSL *tls;          /* NULL: plain */
    struct http_parser parser;
    char *input; /* read, and not yet looked at: it waits for its turn */
    size_t input_len;
    char *rest; /* plain bytes of the next request that came along with this one */
    size_t rest_len;
    unsigned n_writes;    /* not yet completed */
    unsigned n_discarded; /* reads after the last answer */
    bool has_spoken;      /* the first byte has told whether it is TLS */
    bool is_keep_alive;
    bool is_served;      /* it had an answer, or has one to take */
    bool is_waiting;     /* READING, but its rank has no time left */
    bool is_stream_lost; /* on_stream_closed is due */
};

struct http_server {
    struct http_config config;
    struct http_limits limits;
    struct door door;
    uv_timer_t sweep_timer;
    uv_timer_t turn_timer; /* runs while somebody waits */
    SSL_CTX *tls;
    struct http_exchange *exchanges; /* none of them closing */
    size_t n_waiting[HTTP_RANK_COUNT];
    size_t n_handles; /* not yet closed */
    uint64_t n_tickets;
    struct http_crowd crowd;
    struct http_log log;
    bool is_closing;
    void (*closed)(void *data);
    void *closed_data;
    char bytes[HTTP_READ_MAX]; /* as read; used up before the read callback ends */
};

/* A new exchange in the server's list, ready for uv_accept(). */
struct http_exchange *http_conn_new(struct http_server *server);

void http_conn_move(struct http_exchange *exchange, enum exchange_state state);
void http_conn_read(struct http_exchange *exchange);
void http_conn_answer(struct http_exchange *exchange, const struct http_answer *answer);

/* An answer of the server itself. */
void http_conn_answer_plainly(struct http_exchange *exchange, int status);

/* Sends bytes, through TLS where it is used. A failure closes the exchange. */
void http_conn_send(struct http_exchange *exchange, const void *data, size_t len);

/* Ends what has taken too long, and goes on with what is paused. */
void http_conn_sweep(struct http_exchange *exchange);

/* Counts and logs; who is at fault is no regular client any more. The exchange stays open. */
void http_conn_note(struct http_exchange *exchange, enum http_refusal kind, const char *why);

void http_conn_close(struct http_exchange *exchange);

/* One of the server's handles is closed. */
void http_conn_release(struct http_server *server);

#endif
