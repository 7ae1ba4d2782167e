#include "tools/hapool/pgpool/sql/conversation.h"

#include <string.h>

#define COPY_END 'c' /* stands for CopyDone and CopyFail */
#define STARTUP 0    /* the startup packet has no type */

/* ---- messages ---- */

uint64_t
message_size(const uint8_t *head)
{
    return 1 + ((uint64_t)head[1] << 24 | (uint64_t)head[2] << 16 | (uint64_t)head[3] << 8 |
                (uint64_t)head[4]);
}

static bool
has_false_length(const struct stream *s)
{
    return message_size(s->start) < MESSAGE_HEAD_SIZE;
}

uint64_t
stream_missing(const struct stream *s)
{
    const bool has_body = s->at >= MESSAGE_HEAD_SIZE && !has_false_length(s);

    return (has_body ? message_size(s->start) : MESSAGE_HEAD_SIZE) - s->at;
}

bool
stream_take(struct stream *s, const uint8_t **bytes, size_t *n)
{
    while (*n > 0) {
        const uint64_t missing = stream_missing(s);
        const size_t taken = missing < *n ? (size_t)missing : *n;

        if (s->at == 0) {
            memset(s->start, 0, sizeof s->start);
        }
        if (s->at < sizeof s->start) {
            const size_t room = sizeof s->start - (size_t)s->at;

            memcpy(s->start + s->at, *bytes, taken < room ? taken : room);
        }
        s->at += taken;
        *bytes += taken;
        *n -= taken;
        if (stream_missing(s) == 0) {
            s->at = 0;
            return true;
        }
    }
    return false;
}

static bool
is_among(uint8_t type, const char *types)
{
    return type != 0 && strchr(types, type) != NULL;
}

static bool
is_owed_ready(uint8_t request)
{
    return is_among(request, "SQF");
}

/* The answers that complete a request of the extended protocol; NULL for any other request. */
static const char *
last_answers(uint8_t request)
{
    switch (request) {
    case 'P':
        return "1";
    case 'B':
        return "2";
    case 'C':
        return "3";
    case 'D':
        return "Tn";
    case 'E':
        return "CIs";
    default:
        return NULL;
    }
}

/* ---- the requests that wait for their answers ---- */

static uint8_t
queued(const struct conversation *c, unsigned i)
{
    return i < c->n_queued ? c->queue[(c->first + i) % CONVERSATION_QUEUE] : 0;
}

static void
enqueue(struct conversation *c, uint8_t request)
{
    c->has_lost_track |= c->n_queued == CONVERSATION_QUEUE;
    if (!c->has_lost_track) {
        c->queue[(c->first + c->n_queued++) % CONVERSATION_QUEUE] = request;
    }
}

static uint8_t
dequeue(struct conversation *c)
{
    const uint8_t request = queued(c, 0);

    if (request != 0) {
        c->first = (c->first + 1) % CONVERSATION_QUEUE;
        c->n_queued--;
    }
    return request;
}

/* The server has ignored the next requests of these types. */
static void
write_off(struct conversation *c, const char *types)
{
    while (is_among(queued(c, 0), types)) {
        c->n_owed -= is_owed_ready(dequeue(c));
    }
}

/* A server also ignores the end of a COPY that has failed. */
static void
write_off_skipped(struct conversation *c)
{
    if (!c->has_lost_track && c->current == 0) {
        write_off(c, c->is_skipping ? "PBDECQFc" : "c");
        c->is_skipping &= c->n_queued == 0;
    }
}

static void
follow_copy_in(struct conversation *c, uint8_t answer)
{
    if (c->copy_in == COPY_IN_RUNNING && answer == 'E') {
        c->copy_in = queued(c, 0) == 'S' ? COPY_IN_FAILED : COPY_IN_NONE;
    } else if (c->copy_in == COPY_IN_RUNNING) {
        write_off(c, "S");
        c->has_lost_track |= dequeue(c) != COPY_END;
        c->copy_in = COPY_IN_NONE;
    } else if (c->copy_in == COPY_IN_FAILED) {
        /* Whether a statement behind those Syncs was skipped cannot be known. */
        for (unsigned i = 0; i < c->n_queued; i++) {
            c->has_lost_track |= !is_among(queued(c, i), "Sc");
        }
        c->has_lost_track |= answer != 'Z';
        c->copy_in = COPY_IN_RECOVERED;
    } else if (c->copy_in == COPY_IN_RECOVERED && answer != 'Z') {
        write_off(c, "Sc");
        c->copy_in = COPY_IN_NONE;
    }
    if (answer == 'G') {
        c->copy_in = COPY_IN_RUNNING;
    }
}

static void
match_answer(struct conversation *c, uint8_t answer)
{
    follow_copy_in(c, answer);
    c->current = c->current != 0 ? c->current : dequeue(c);
    const char *last = last_answers(c->current);

    if (last == NULL) {
        c->has_lost_track |= c->current == 0 || (c->current == 'S' && !is_among(answer, "EZ"));
        c->current = answer == 'Z' ? 0 : c->current;
    } else {
        c->has_lost_track |= answer == 'Z';
        c->is_skipping = answer == 'E';
        c->current = answer == 'E' || is_among(answer, last) ? 0 : c->current;
    }
    write_off_skipped(c);
}

/* ---- the two directions ---- */

void
conversation_begin(struct conversation *c)
{
    *c = (struct conversation){.requests.at = 1, .n_owed = 1, .current = 'Q'};
}

bool
conversation_take_request(struct conversation *c, const uint8_t **bytes, size_t *n)
{
    if (!stream_take(&c->requests, bytes, n)) {
        return false;
    }
    const uint8_t type = c->requests.start[0];
    const bool is_login = c->status == 0 && (type == STARTUP || type == 'p');

    if (is_owed_ready(type) || last_answers(type) != NULL) {
        c->n_owed += is_owed_ready(type);
        c->needs_sync = !is_owed_ready(type);
        enqueue(c, type);
    } else if (is_among(type, "cf")) {
        enqueue(c, COPY_END);
    } else if (!is_among(type, "Hd") && !is_login) {
        c->is_over = true;
    }
    c->is_over |= has_false_length(&c->requests);
    write_off_skipped(c);
    return true;
}

static void
note_ready(struct conversation *c)
{
    c->is_over |= c->n_owed == 0;
    c->n_owed -= c->n_owed > 0;
    c->status = c->answers.start[MESSAGE_HEAD_SIZE];
    if (c->n_owed == 0 && !c->needs_sync) {
        c->has_lost_track = c->is_skipping = false;
        c->copy_in = COPY_IN_NONE;
        c->current = 0;
        c->n_queued = 0;
    }
}

bool
conversation_take_answer(struct conversation *c, const uint8_t **bytes, size_t *n)
{
    static const char DISCARDED[] = "C\0\0\0\020DISCARD ALL";

    if (!stream_take(&c->answers, bytes, n)) {
        return false;
    }
    const uint8_t type = c->answers.start[0];

    c->is_over |= has_false_length(&c->answers);
    if (is_among(type, "NSA")) { /* notices, parameters and notifications come at any time */
        return true;
    }
    if (!c->has_lost_track) {
        match_answer(c, type);
    }
    c->is_answering = type != 'Z';
    c->is_streaming = type == 'W' || (c->is_streaming && type != 'Z');
    if (type == 'Z') {
        note_ready(c);
    } else {
        c->needs_reset = memcmp(c->answers.start, DISCARDED, sizeof DISCARDED) != 0;
    }
    return true;
}

bool
conversation_is_answered(const struct conversation *c)
{
    return c->n_owed == 0 && !c->needs_sync && !c->is_answering && !c->is_over &&
           c->requests.at == 0;
}

bool
conversation_is_idle(const struct conversation *c)
{
    return conversation_is_answered(c) && c->answers.at == 0;
}

bool
conversation_awaits_client(const struct conversation *c)
{
    return !c->has_lost_track && c->current == 0 && c->n_queued == 0 && c->answers.at == 0;
}

bool
conversation_is_clean(const struct conversation *c)
{
    return conversation_is_idle(c) && c->status == 'I' && !c->needs_reset;
}
