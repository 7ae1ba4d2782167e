/*
 * raft_io: messages out.
 *
 * libraft calls send() in the middle of its work and uses its request afterwards, so a request is
 * completed from node_poll(), never inside.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/net/peer/peer.h"
#include "base/require.h"
#include "raft/node_internal.h"

/* libraft will hear `status` from the next poll. */
static int
sent_push(struct raft_node *node, struct raft_io_send *req, raft_io_send_cb cb, int status)
{
    if (cb == NULL) {
        return 0;
    }
    struct sent *sent = raft_malloc(sizeof *sent);
    if (sent == NULL) {
        return RAFT_NOMEM;
    }
    *sent = (struct sent){.req = req, .cb = cb, .status = status};
    if (node->sent_tail != NULL) {
        node->sent_tail->next = sent;
    } else {
        node->sent_head = sent;
    }
    node->sent_tail = sent;
    return 0;
}

void
io_finish_sends(struct raft_node *node, bool is_canceled)
{
    while (node->sent_head != NULL) {
        struct sent *sent = node->sent_head;
        node->sent_head = sent->next;
        if (node->sent_head == NULL) {
            node->sent_tail = NULL;
        }
        sent->cb(sent->req, is_canceled ? RAFT_CANCELED : sent->status);
        raft_free(sent);
    }
}

/* The way out for all of Raft's messages: node->out leaves now, or when the disk has the term and
 * the vote that it may speak of. False: it is lost. */
static bool
send_out(struct raft_node *node, const char *to, size_t len)
{
    if (node->n_votes_queued == 0) {
        return node->env->send(node->env, to, (uint8_t)PEER_RAFT, node->out, len);
    }
    struct waiting *w = node->n_waiting < WAITING_MAX ? calloc(1, sizeof *w + len) : NULL;
    if (w == NULL) {
        return false;
    }
    (void)strncpy(w->to, to, sizeof w->to - 1);
    w->len = len;
    memcpy(w->bytes, node->out, len);
    node->waiting[node->n_waiting++] = w;
    return true;
}

void
io_finish_waiting(struct raft_node *node, bool is_canceled)
{
    for (uint32_t i = 0; i < node->n_waiting; i++) {
        struct waiting *w = node->waiting[i];

        if (!is_canceled) {
            (void)node->env->send(node->env, w->to, (uint8_t)PEER_RAFT, w->bytes, w->len);
        }
        free(w);
    }
    node->n_waiting = 0;
}

/* The entry of a server in the marks, or a free one; a stranger's place when all are taken. */
static struct sent_mark *
mark_of(struct raft_node *node, uint64_t id)
{
    struct sent_mark *spare = &node->marks[0];

    for (size_t i = 0; i < RAFT_SERVERS_MAX; i++) {
        if (node->marks[i].id == id) {
            return &node->marks[i];
        }
        if (node->marks[i].id == 0 && spare->id != 0) {
            spare = &node->marks[i];
        }
    }
    return spare;
}

static void
mark_sent(struct raft_node *node, uint64_t id, const struct raft_append_entries *args, unsigned n)
{
    struct sent_mark *mark = mark_of(node, id);

    if (mark->id != id) {
        *mark = (struct sent_mark){.id = id};
    }
    mark->index = args->prev_log_index + n;
    mark->term = n > 0 ? args->entries[n - 1].term : args->prev_log_term;
}

/* A follower that stored an entry after its commit has not heard of that yet. */
void
io_note_ack(struct raft_node *node, uint64_t id, uint64_t index)
{
    struct sent_mark *mark = mark_of(node, id);

    if (mark->id == id && index >= mark->acked) {
        mark->acked = index;
        mark->short_since_ms = 0;
    }
}

/* An answer that was only late is followed by a newer one within a heartbeat. */
bool
io_note_log_end(struct raft_node *node, uint64_t id, uint64_t last_index)
{
    struct sent_mark *mark = mark_of(node, id);
    const int64_t now_ms = node->env->now_ms(node->env);

    if (mark->id != id || last_index >= mark->acked) {
        return false;
    }
    if (mark->short_since_ms == 0) {
        mark->short_since_ms = now_ms;
    }
    return now_ms - mark->short_since_ms >= node->raft.election_timeout;
}

void
io_send_commit(struct raft_node *node)
{
    const struct raft *r = &node->raft;

    for (unsigned i = 0; i < r->configuration.n; i++) {
        const struct raft_server *server = &r->configuration.servers[i];
        struct sent_mark *mark = mark_of(node, server->id);
        unsigned n = 0;

        if (server->id == r->id || mark->id != server->id || mark->acked < r->commit_index ||
            mark->told >= r->commit_index || mark->index == 0) {
            continue;
        }
        /* A heartbeat right behind what was sent last; a follower that lacks that says so. */
        struct raft_message m = {.type = RAFT_IO_APPEND_ENTRIES};
        m.append_entries.term = r->current_term;
        m.append_entries.prev_log_index = mark->index;
        m.append_entries.prev_log_term = mark->term;
        m.append_entries.leader_commit = r->commit_index;
        const size_t len =
            message_encode(&m, r->id, server->id ^ node->era, node->out, MESSAGE_BYTES_MAX, &n);
        if (send_out(node, server->address, len)) {
            mark->told = r->commit_index;
        }
    }
}

/* G2: what a success may say. False: nothing. */
static bool
guard_success(struct raft_node *node, struct raft_append_entries_result *result)
{
    if (node->is_mute) {
        return false;
    }
    if (node->matching.is_set) {
        guard_set_verified(&node->guard, node->matching.term, node->matching.index);
    }
    result->last_log_index = guard_report(&node->guard, result->last_log_index);
    return true;
}

/* False: the message must not leave. */
static bool
guard_outgoing(struct raft_node *node, struct raft_message *m)
{
    struct raft_request_vote_result *vote = &m->request_vote_result;

    if (m->type == RAFT_IO_APPEND_ENTRIES_RESULT && m->append_entries_result.rejected == 0) {
        return guard_success(node, &m->append_entries_result);
    }
    if (m->type == RAFT_IO_REQUEST_VOTE_RESULT && !vote->vote_granted) {
        vote->term = guard_vote_term(&node->guard, vote->term);
    }
    return true;
}

/* The snapshot was read since libraft wrote the message: see raft/compat.h. */
static void
check_snapshot(const struct raft_node *node, struct raft_message *m)
{
    const struct raft_configuration *conf = &node->raft.configuration;

    m->server_address = NULL;
    for (unsigned i = 0; i < conf->n; i++) {
        if (conf->servers[i].id == m->server_id) {
            m->server_address = conf->servers[i].address;
        }
    }
    if (m->install_snapshot.last_index == node->snapshot_read.index) {
        m->install_snapshot.last_term = node->snapshot_read.term;
    }
}

static int
io_send(struct raft_io *io,
        struct raft_io_send *req,
        const struct raft_message *message,
        raft_io_send_cb cb)
{
    struct raft_node *node = io->impl;
    struct raft_message m = *message;
    bool is_sent = false;
    unsigned n = 0;

    if (m.type == RAFT_IO_INSTALL_SNAPSHOT) {
        check_snapshot(node, &m);
    }
    if (!node->is_failed && !node->is_closing && m.server_id != 0 && m.server_address != NULL &&
        guard_outgoing(node, &m)) {
        const size_t len = message_encode(
            &m, node->raft.id, m.server_id ^ node->era, node->out, MESSAGE_BYTES_MAX, &n);
        ENSURE(len > 0, "every message of libraft fits");
        is_sent = send_out(node, m.server_address, len);
    }
    if (is_sent && m.type == RAFT_IO_APPEND_ENTRIES) {
        mark_sent(node, m.server_id, &m.append_entries, n);
    }
    return sent_push(node, req, cb, is_sent ? 0 : RAFT_NOCONNECTION);
}

void
io_send_init(struct raft_node *node)
{
    node->io.send = io_send;
}
