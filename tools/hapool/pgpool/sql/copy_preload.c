#include "tools/hapool/pgpool/sql/copy_preload.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "tools/hapool/pgpool/preload.h"
#include "tools/hapool/pgpool/sql/intent.h"

/* A statement whose client has left may run for hours, and must not keep one of the sessions. */
#define SILENCE_AFTER_LEAVING_MS 200

_Static_assert(INTENT_BYTES_MAX < SIDE_BYTES, "an undecided message leaves room in the buffer");
_Static_assert(sizeof PROBE_PARSED == sizeof PROBE_COPIED, "the query keeps its length");

/* Bytes for a side that is gone are dropped, because its last error may still be unread. */
static void
forward(struct side *from, struct side *to, size_t *n_due)
{
    while (*n_due > 0) {
        const size_t n = to->is_deaf ? *n_due : side_send(to, side_bytes(from), *n_due);

        if (n == 0 && !to->is_deaf) {
            return;
        }
        side_consume(from, n);
        *n_due -= n;
    }
}

static bool
is_flushed(const struct copy *c)
{
    return c->n_to_server == 0 && c->server->n == 0 &&
           (c->server->ssl == NULL || SSL_has_pending(c->server->ssl) == 0);
}

static bool
is_idle(const struct copy *c)
{
    return conversation_is_idle(c->conversation) && is_flushed(c);
}

static void
pass_answers(struct copy *c)
{
    const uint8_t *bytes = side_bytes(c->server) + c->n_to_client;
    size_t n = c->server->n - c->n_to_client;

    while (conversation_take_answer(c->conversation, &bytes, &n)) {
        counters_add(&c->conversation->answers);
        if (c->conversation->answers.start[0] == 'Z' && c->conversation->status == 'I') {
            admission_note_commit();
        }
    }
    c->n_to_client = c->server->n;
    forward(c->server, c->client, &c->n_to_client);
}

static bool
is_between_transactions(const struct copy *c)
{
    return conversation_is_answered(c->conversation) && c->conversation->status == 'I';
}

/* A client that pipelines is never between two transactions, unless its next one is kept back. */
static bool
must_wait_for_answers(const struct copy *c, uint8_t type)
{
    const struct conversation *talk = c->conversation;

    return talk->requests.at == 0 && talk->n_owed > 0 && !talk->needs_sync && type != 0 &&
           strchr("QPBDECF", type) != NULL && admission_is_due(false);
}

/* Before a command Pgpool may send a query of its own, which a failed transaction would refuse. */
static bool
is_for_pgpool(const struct copy *c, enum intent intent)
{
    return (intent == INTENT_TERMINATE && c->is_reusable) ||
           (intent == INTENT_PGPOOL_COMMAND && c->conversation->status != 'E');
}

/* True if the client's next message stays in the buffer for Pgpool. */
static bool
pass_requests(struct copy *c)
{
    static const char COPIED[] = PROBE_QUERY(PROBE_COPIED);

    if (c->n_to_server == 0) {
        const uint8_t *bytes = side_bytes(c->client);
        size_t n = c->client->n;
        const enum intent intent =
            conversation_is_answered(c->conversation) ? intent_of(bytes, n) : INTENT_OTHER;

        c->is_pipeline_held = false;
        if (intent == INTENT_INCOMPLETE || is_for_pgpool(c, intent)) {
            return intent != INTENT_INCOMPLETE;
        }
        if (intent == INTENT_PROBE && c->is_local) {
            memcpy(side_bytes(c->client) + MESSAGE_HEAD_SIZE, COPIED, sizeof COPIED);
        }
        while (n > 0 && !must_wait_for_answers(c, bytes[0])) {
            (void)conversation_take_request(c->conversation, &bytes, &n);
        }
        c->n_to_server = c->client->n - n;
        c->is_pipeline_held = n > 0;
    }
    forward(c->client, c->server, &c->n_to_server);
    return false;
}

static struct pollfd
awaited(const struct side *s, bool wants_bytes, int more_events)
{
    const int reading = s->read_needs != 0 ? s->read_needs : POLLIN;
    const int events = more_events | s->write_needs | (wants_bytes ? reading : 0);

    /* Without events, poll() would still report a closed socket, again and again. */
    return (struct pollfd){.fd = events != 0 ? s->fd : -1, .events = (short)events};
}

/* Waits until a side is ready, and reads what has arrived. False after the timeout. */
static bool
receive(struct copy *c, bool is_request_held, int timeout_ms)
{
    const bool wants_requests = c->n_to_server == 0 && !c->client->has_ended && !is_request_held;
    const bool wants_answers = c->n_to_client == 0;
    const bool has_requests = wants_requests && side_has_more(c->client);
    const bool has_answers = wants_answers && side_has_more(c->server);
    struct pollfd fds[] = {awaited(c->client, wants_requests, c->has_client_left ? 0 : POLLRDHUP),
                           awaited(c->server, wants_answers, 0)};

    c->is_resting = is_idle(c);
    const int n_ready = poll(fds, 2, has_requests || has_answers ? 0 : timeout_ms);

    c->is_resting = false;
    if (has_answers || (wants_answers && fds[1].revents != 0)) {
        side_fill(c->server);
    }
    if (has_requests || (wants_requests && fds[0].revents != 0)) {
        side_fill(c->client);
        if (c->client->has_ended && !is_idle(c)) {
            (void)shutdown(c->server->fd, SHUT_WR); /* the server sees a direct client's end */
        }
    }
    c->has_client_left |=
        c->client->has_ended || (fds[0].revents & (POLLRDHUP | POLLHUP | POLLERR)) != 0;
    c->has_moved |= n_ready > 0 || has_requests || has_answers;
    return n_ready != 0 || has_requests || has_answers;
}

static enum copy_result
copy_until_result(struct copy *c, int idle_ms)
{
    for (;;) {
        pass_answers(c);
        if (is_between_transactions(c) && is_idle(c) &&
            admission_is_due(c->client->n == 0 && !side_has_more(c->client))) {
            return COPY_DISMISSED;
        }
        const bool is_request_held = pass_requests(c);

        admission_note(c->conversation->is_streaming ? SESSION_STREAMING
                       : is_between_transactions(c)  ? SESSION_IDLE
                                                     : SESSION_BUSY);

        if (c->client->is_deaf || c->server->has_ended || (c->client->has_ended && is_idle(c))) {
            return COPY_ENDED;
        }
        if (is_request_held && is_idle(c)) {
            return COPY_FOR_PGPOOL;
        }
        const bool is_waiting = conversation_awaits_client(c->conversation) && is_flushed(c);
        const int limit_ms = is_waiting ? idle_ms : -1;

        if (!receive(c,
                     is_request_held || c->is_pipeline_held,
                     c->has_client_left ? SILENCE_AFTER_LEAVING_MS : limit_ms)) {
            return c->has_client_left ? COPY_ENDED : COPY_TIMED_OUT;
        }
    }
}

/* Reading ahead saves a system call for each TLS record, but would hide bytes from Pgpool. */
static void
prepare_side(const struct side *s, bool is_copying)
{
    (void)fcntl(s->fd, F_SETFL, is_copying ? O_NONBLOCK : 0);
    if (s->ssl != NULL) {
        SSL_set_read_ahead(s->ssl, is_copying);
    }
}

enum copy_result
copy_run(struct copy *c, int idle_ms)
{
    ERR_clear_error(); /* SSL_get_error() would take an old error of Pgpool for a new one */
    c->is_running = true;
    c->has_moved = false;
    prepare_side(c->client, true);
    prepare_side(c->server, true);
    const enum copy_result result = copy_until_result(c, idle_ms);

    if (result == COPY_ENDED) {
        if (c->client->ssl != NULL && !c->client->is_deaf && !c->has_client_left) {
            (void)SSL_shutdown(c->client->ssl);
        }
        c->is_resting = is_idle(c) && !c->server->has_ended;
        return result;
    }
    prepare_side(c->client, false);
    prepare_side(c->server, false);
    c->is_running = false;
    return result;
}
