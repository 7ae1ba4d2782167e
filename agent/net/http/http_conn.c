#include "agent/net/http/http_conn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "agent/net/http/http_head.h"
#include "agent/net/http/http_tls.h"
#include "base/memory.h"
#include "base/reason.h"

#define TURN_MS 5
#define LINGER_MS 1000    /* for a client to read the answer while it still sends */
#define DISCARDED_MAX 16  /* reads meanwhile: enough for the largest request */
#define UNASKED_MAX 65536 /* what TLS itself may have unsent: a handshake, replies to key updates */

struct write_request {
    uv_write_t write;
    struct http_exchange *exchange;
    char data[];
};

static uint64_t
server_now(const struct http_server *server)
{
    return uv_now(server->config.loop);
}

/* Not the clock on the wall: a client is not charged for a busy machine. */
static uint64_t
processor_us(void)
{
    struct timespec t = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void
stop_waiting(struct http_exchange *exchange)
{
    exchange->server->n_waiting[exchange->rank] -= exchange->is_waiting;
    exchange->is_waiting = false;
}

void
http_conn_move(struct http_exchange *exchange, enum exchange_state state)
{
    stop_waiting(exchange);
    exchange->state = state;
    exchange->since_ms = server_now(exchange->server);
}

void
http_conn_note(struct http_exchange *exchange, enum http_refusal kind, const char *why)
{
    struct http_server *server = exchange->server;

    if (kind != HTTP_REFUSAL_DELAYED) {
        http_crowd_note_fault(exchange->source, server_now(server));
    }
    http_log_refusal(&server->log, server_now(server), kind, exchange->source->address, why);
}

/* ---- beginning and end ---- */

struct http_exchange *
http_conn_new(struct http_server *server)
{
    struct http_exchange *exchange = MUST(calloc(1, sizeof *exchange));

    const int rc = uv_tcp_init(server->config.loop, &exchange->tcp);
    ENSURE(rc == 0, "a handle without a socket cannot fail");
    exchange->server = server;
    exchange->tcp.data = exchange;
    http_parser_init(&exchange->parser);
    exchange->next = server->exchanges;
    if (exchange->next != NULL) {
        exchange->next->previous = exchange;
    }
    server->exchanges = exchange;
    server->n_handles++;
    http_conn_move(exchange, EXCHANGE_READING);
    return exchange;
}

void
http_conn_release(struct http_server *server)
{
    ENSURE(server->n_handles > 0, "every handle is counted");
    server->n_handles--;
    if (server->n_handles > 0) {
        return;
    }
    void (*closed)(void *data) = server->closed;
    void *data = server->closed_data;
    SSL_CTX_free(server->tls);
    free(server);
    if (closed != NULL) {
        closed(data);
    }
}

static void
after_close(uv_handle_t *handle)
{
    struct http_exchange *exchange = handle->data;
    struct http_server *server = exchange->server;

    if (exchange->is_stream_lost && !server->is_closing &&
        server->config.on_stream_closed != NULL) {
        server->config.on_stream_closed(server->config.data,
                                        (struct http_ticket){exchange->ticket});
    }
    SSL_free(exchange->tls);
    free(exchange->input);
    http_parser_fini(&exchange->parser);
    free(exchange->rest);
    free(exchange);
    http_conn_release(server);
}

void
http_conn_close(struct http_exchange *exchange)
{
    struct http_server *server = exchange->server;

    if (exchange->state == EXCHANGE_CLOSING) {
        return;
    }
    exchange->is_stream_lost = exchange->state == EXCHANGE_STREAMING;
    if (exchange->source != NULL) {
        exchange->source->n_places--;
    }
    http_conn_move(exchange, EXCHANGE_CLOSING);
    if (exchange->previous != NULL) {
        exchange->previous->next = exchange->next;
    } else {
        server->exchanges = exchange->next;
    }
    if (exchange->next != NULL) {
        exchange->next->previous = exchange->previous;
    }
    uv_close((uv_handle_t *)&exchange->tcp, after_close);
}

/* ---- writing ---- */

static void
after_shutdown(uv_shutdown_t *request, int status)
{
    struct http_exchange *exchange = request->data;

    if (status < 0) {
        http_conn_close(exchange);
    }
}

/* The answer is out: on with the next request, or to the end. */
static void
after_write(uv_write_t *write, int status)
{
    struct write_request *request = write->data;
    struct http_exchange *exchange = request->exchange;

    free(request);
    exchange->n_writes--;
    if (exchange->state == EXCHANGE_CLOSING) {
        return;
    }
    if (status < 0) {
        http_conn_close(exchange);
        return;
    }
    if (exchange->state != EXCHANGE_WRITING || exchange->n_writes > 0) {
        return;
    }
    if (!exchange->is_keep_alive) {
        /* A plain close with unread bytes would be a reset, which can overtake the answer. */
        http_conn_move(exchange, EXCHANGE_LINGERING);
        exchange->shutdown.data = exchange;
        if (uv_shutdown(&exchange->shutdown, (uv_stream_t *)&exchange->tcp, after_shutdown) != 0) {
            http_conn_close(exchange);
            return;
        }
        http_conn_read(exchange);
        return;
    }
    if (exchange->rest != NULL || (exchange->tls != NULL && http_tls_has_input(exchange->tls))) {
        /* Who sends requests without waiting for answers could have the whole loop, which renews
         * the lease. One answer for each sweep is enough for it. */
        http_conn_move(exchange, EXCHANGE_PAUSED);
        return;
    }
    http_conn_move(exchange, EXCHANGE_READING);
    http_conn_read(exchange);
}

static void
write_bytes(struct http_exchange *exchange, const void *data, size_t len)
{
    struct write_request *request = malloc(sizeof *request + len);

    if (request == NULL) {
        http_conn_close(exchange);
        return;
    }
    memcpy(request->data, data, len);
    request->exchange = exchange;
    request->write.data = request;
    uv_buf_t buf = uv_buf_init(request->data, (unsigned)len);
    if (uv_write(&request->write, (uv_stream_t *)&exchange->tcp, &buf, 1, after_write) != 0) {
        free(request);
        http_conn_close(exchange);
        return;
    }
    exchange->n_writes++;
}

static void
flush_tls(struct http_exchange *exchange)
{
    BIO *out = SSL_get_wbio(exchange->tls);
    char *data = NULL;
    const long len = BIO_get_mem_data(out, &data);

    if (len > 0) {
        write_bytes(exchange, data, (size_t)len);
        (void)BIO_reset(out);
    }
}

void
http_conn_send(struct http_exchange *exchange, const void *data, size_t len)
{
    const bool is_last = exchange->state == EXCHANGE_WRITING && !exchange->is_keep_alive;

    if (exchange->tls == NULL) {
        write_bytes(exchange, data, len);
    } else if (http_tls_write(exchange->tls, data, len, is_last)) {
        flush_tls(exchange);
    } else {
        http_conn_close(exchange);
    }
}

static void
send_answer(struct http_exchange *exchange, const struct http_answer *answer)
{
    const enum http_method method = exchange->parser.request.method;
    const bool is_bare = method == HTTP_METHOD_HEAD || method == HTTP_METHOD_OPTIONS;
    const bool is_keep_alive = exchange->is_keep_alive;
    const size_t head_len = http_format_head(answer, method, is_keep_alive, NULL, 0);
    const size_t body_len = is_bare ? 0 : answer->body_len;
    char *bytes = malloc(head_len + 1 + body_len);

    if (bytes == NULL) {
        http_conn_close(exchange);
        return;
    }
    (void)http_format_head(answer, method, is_keep_alive, bytes, head_len + 1);
    if (body_len > 0) {
        memcpy(bytes + head_len, answer->body, body_len);
    }
    http_conn_move(exchange, EXCHANGE_WRITING);
    exchange->is_served = true;
    http_conn_send(exchange, bytes, head_len + body_len);
    free(bytes);
}

/* The error has the form of all refusals of the API, so that clients show its text. */
void
http_conn_answer(struct http_exchange *exchange, const struct http_answer *answer)
{
    char text[256];

    if (answer->body_len <= HTTP_ANSWER_MAX) {
        send_answer(exchange, answer);
        return;
    }
    const int n = snprintf(text,
                           sizeof text,
                           "{\"code\":%d,\"reason\":\"%s\",\"text\":\"the response was not sent, "
                           "because it has %zu bytes and the limit is %d\"}",
                           HA_ETOOBIG,
                           reason_code(REASON_RESPONSE_TOO_LARGE),
                           answer->body_len,
                           HTTP_ANSWER_MAX);

    send_answer(exchange,
                &(struct http_answer){.status = 500,
                                      .content_type = "application/json",
                                      .body = text,
                                      .body_len = (size_t)n});
}

void
http_conn_answer_plainly(struct http_exchange *exchange, int status)
{
    char text[64];
    const int n = snprintf(text, sizeof text, "%d %s\n", status, http_reason(status));
    const struct http_answer answer = {
        .status = status,
        .content_type = "text/plain; charset=utf-8",
        .body = text,
        .body_len = (size_t)n,
    };

    http_conn_answer(exchange, &answer);
}

/* ---- reading ---- */

static void
name_client(struct http_exchange *exchange, struct http_request *request)
{
    memcpy(request->remote, exchange->source->address, sizeof request->remote);
    request->is_tls = exchange->tls != NULL;
    if (!request->is_tls) {
        return;
    }
    const char *fault = http_tls_client_name(exchange->tls, request->client_name);
    if (fault != NULL) {
        http_conn_note(exchange, HTTP_REFUSAL_CERTIFICATE, fault);
    }
    /* The certificate expires, and its CA may be withdrawn: each request verifies it again. */
    if (request->client_name[0] != '\0') {
        exchange->is_keep_alive = false;
    }
}

/* A request is complete: nothing more is read until it is answered. */
static void
handle(struct http_exchange *exchange, const char *rest, size_t rest_len)
{
    struct http_server *server = exchange->server;
    struct http_request *request = &exchange->parser.request;

    exchange->is_keep_alive = request->is_keep_alive;
    if (exchange->is_keep_alive && rest_len > 0) {
        exchange->rest = malloc(rest_len);
        if (exchange->rest == NULL) {
            http_conn_close(exchange);
            return;
        }
        memcpy(exchange->rest, rest, rest_len);
        exchange->rest_len = rest_len;
    }
    name_client(exchange, request);
    http_crowd_note_request(&server->crowd, exchange->source, server_now(server));
    http_conn_move(exchange, EXCHANGE_HANDLING);
    server->config.on_request(server->config.data, request, exchange);
    if (exchange->state == EXCHANGE_HANDLING) {
        http_conn_answer_plainly(exchange, 500);
    }
}

static void
consume(struct http_exchange *exchange, const char *data, size_t len)
{
    const int rc = http_parser_feed(&exchange->parser, &data, &len);

    if (rc == 0) {
        return;
    }
    (void)uv_read_stop((uv_stream_t *)&exchange->tcp);
    if (rc == 1) {
        handle(exchange, data, len);
        return;
    }
    exchange->is_keep_alive = false;
    http_conn_note(exchange, HTTP_REFUSAL_MALFORMED, http_reason(rc));
    http_conn_answer_plainly(exchange, rc);
}

static void
decrypt(struct http_exchange *exchange)
{
    char plain[HTTP_READ_MAX];
    const char *why = NULL;
    int n = 1;

    while (n > 0 && exchange->state == EXCHANGE_READING) {
        n = http_tls_read(exchange->tls, plain, sizeof plain, &why);
        flush_tls(exchange);
        if (n < 0 || uv_stream_get_write_queue_size((uv_stream_t *)&exchange->tcp) > UNASKED_MAX) {
            http_conn_close(exchange);
        } else if (n > 0 && exchange->state == EXCHANGE_READING) {
            consume(exchange, plain, (size_t)n);
        }
    }
    if (why != NULL) {
        http_conn_note(exchange, HTTP_REFUSAL_HANDSHAKE, why);
    }
}

static void
take_input(struct http_exchange *exchange, const char *data, size_t len)
{
    SSL_CTX *context = exchange->server->tls;

    if (!exchange->has_spoken && data[0] == SSL3_RT_HANDSHAKE && context != NULL) {
        exchange->tls = http_tls_accept(context, exchange->server->config.tls);
    }
    exchange->has_spoken = true;
    if (exchange->tls == NULL) {
        consume(exchange, data, len);
    } else if (!http_tls_put(exchange->tls, data, len)) {
        http_conn_close(exchange);
    }
}

/* All that a client can make the loop do happens here, and is charged to it. */
static void
work(struct http_exchange *exchange)
{
    struct http_server *server = exchange->server;
    const uint64_t began_us = processor_us();
    char *rest = exchange->rest;

    exchange->rest = NULL;
    if (rest != NULL) {
        consume(exchange, rest, exchange->rest_len);
        free(rest);
    } else if (exchange->input != NULL) {
        take_input(exchange, exchange->input, exchange->input_len);
        free(exchange->input);
        exchange->input = NULL;
    }
    if (exchange->tls != NULL) {
        decrypt(exchange);
    }
    if (exchange->state == EXCHANGE_READING) {
        http_conn_read(exchange);
    }
    http_crowd_charge(&server->crowd,
                      exchange->source,
                      exchange->rank,
                      processor_us() - began_us,
                      server_now(server));
}

/* Of those who wait and whose rank has time again: the oldest of the lightest address. */
static struct http_exchange *
find_next(const struct http_server *server)
{
    const uint64_t now = server_now(server);
    struct http_exchange *next = NULL;

    for (struct http_exchange *e = server->exchanges; e != NULL; e = e->next) {
        if (e->is_waiting && http_crowd_has_time(&server->crowd, e->rank, now) &&
            (next == NULL ||
             (e->source == next->source
                  ? e->since_ms <= next->since_ms
                  : http_crowd_load(e->source, now) <= http_crowd_load(next->source, now)))) {
            next = e;
        }
    }
    return next;
}

static void
after_turn(uv_timer_t *timer)
{
    struct http_server *server = timer->data;
    size_t n_waiting = 0;

    for (struct http_exchange *e = find_next(server); e != NULL; e = find_next(server)) {
        stop_waiting(e);
        work(e);
    }
    for (int rank = 0; rank < HTTP_RANK_COUNT; rank++) {
        n_waiting += server->n_waiting[rank];
    }
    if (n_waiting == 0) {
        (void)uv_timer_stop(timer);
    }
}

static void
take_turn(struct http_exchange *exchange)
{
    struct http_server *server = exchange->server;

    if (server->n_waiting[exchange->rank] == 0 &&
        http_crowd_has_time(&server->crowd, exchange->rank, server_now(server))) {
        work(exchange);
        return;
    }
    (void)uv_read_stop((uv_stream_t *)&exchange->tcp);
    exchange->is_waiting = true;
    server->n_waiting[exchange->rank]++;
    http_conn_note(exchange,
                   HTTP_REFUSAL_DELAYED,
                   "too many requests to the HTTP API, so this client's requests are delayed");
    if (!uv_is_active((uv_handle_t *)&server->turn_timer)) {
        (void)uv_timer_start(&server->turn_timer, after_turn, TURN_MS, TURN_MS);
    }
}

static void
give_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct http_exchange *exchange = handle->data;

    (void)suggested;
    *buf = uv_buf_init(exchange->server->bytes, sizeof exchange->server->bytes);
}

static void
after_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct http_exchange *exchange = stream->data;

    if (n == 0) {
        return;
    }
    /* The client of a stream has nothing more to send but the end of its TLS. */
    if (n < 0 || exchange->state == EXCHANGE_STREAMING) {
        http_conn_close(exchange);
    } else if (exchange->state == EXCHANGE_READING) {
        exchange->input = malloc((size_t)n);
        if (exchange->input == NULL) {
            http_conn_close(exchange);
            return;
        }
        memcpy(exchange->input, buf->base, (size_t)n);
        exchange->input_len = (size_t)n;
        take_turn(exchange);
    } else if (++exchange->n_discarded > DISCARDED_MAX) {
        (void)uv_read_stop(stream);
    }
}

void
http_conn_read(struct http_exchange *exchange)
{
    const int rc = uv_read_start((uv_stream_t *)&exchange->tcp, give_buffer, after_read);

    if (rc != 0 && rc != UV_EALREADY) {
        http_conn_close(exchange);
    }
}

/* ---- time limits ---- */

/* A request that is not complete in time: told, where there is one. */
static void
sweep_reading(struct http_exchange *exchange, uint64_t age_ms)
{
    const struct http_limits *limits = &exchange->server->limits;

    if (age_ms < (exchange->parser.has_head ? limits->body_ms : limits->head_ms)) {
        return;
    }
    if (!exchange->is_served || http_parser_is_inside(&exchange->parser)) {
        http_conn_note(
            exchange,
            HTTP_REFUSAL_SLOW,
            "HTTP connection closed, because the client sent no complete request in time");
    }
    if (!http_parser_is_inside(&exchange->parser)) {
        http_conn_close(exchange);
        return;
    }
    (void)uv_read_stop((uv_stream_t *)&exchange->tcp);
    exchange->is_keep_alive = false;
    http_conn_answer_plainly(exchange, 408);
}

void
http_conn_sweep(struct http_exchange *exchange)
{
    const uint64_t age_ms = server_now(exchange->server) - exchange->since_ms;
    const struct http_limits *limits = &exchange->server->limits;

    switch (exchange->state) {
    case EXCHANGE_READING:
        sweep_reading(exchange, age_ms);
        break;
    case EXCHANGE_DEFERRED:
        if (age_ms >= limits->deferred_ms) {
            http_conn_answer_plainly(exchange, 504);
        }
        break;
    case EXCHANGE_WRITING:
        if (age_ms >= limits->write_ms) {
            http_conn_note(exchange,
                           HTTP_REFUSAL_SLOW,
                           "HTTP connection closed, because the client does not read the response");
            http_conn_close(exchange);
        }
        break;
    case EXCHANGE_PAUSED:
        http_conn_move(exchange, EXCHANGE_READING);
        take_turn(exchange);
        break;
    case EXCHANGE_LINGERING:
        if (age_ms >= LINGER_MS) {
            http_conn_close(exchange);
        }
        break;
    case EXCHANGE_HANDLING:
    case EXCHANGE_STREAMING:
    case EXCHANGE_CLOSING:
    default:
        break;
    }
}
