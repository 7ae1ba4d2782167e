/*
 * Proposals: one of this member at a time, and on the leader those of everybody.
 *
 * Either message begins with a block, which a later version may make longer; the command follows.
 *
 * A follower's goes to the leader as PEER_PROPOSE and is answered by PEER_PROPOSED. One entry is
 * in libraft at a time: it reports several badly. Nothing is retransmitted; whoever hears
 * HA_EUNKNOWN repeats the command with its idempotency key.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/net/peer/peer.h"
#include "base/codec.h"
#include "base/next_level.h"
#include "base/require.h"
#include "raft/compat.h"
#include "raft/node_internal.h"

#define PROPOSED_BYTES_MAX 64

/* Long enough for one election, short enough to be repeated within two. */
static int64_t
deadline(const struct raft_node *node)
{
    return node->env->now_ms(node->env) + 2 * (int64_t)node->raft.election_timeout;
}

/* Begins the block that names the sender and the request; returns what codec_end_block() takes. */
static size_t
put_header(struct codec_writer *w, const struct raft_node *node, uint64_t to, uint64_t request)
{
    const size_t begin = codec_begin_block(w);

    codec_put_u64(w, node->raft.id);
    codec_put_u64(w, to ^ node->era);
    codec_put_u64(w, request);
    return begin;
}

static bool
send_propose(struct raft_node *node, uint64_t to, const char *address)
{
    struct codec_writer w;

    codec_writer_init(&w, node->out, MESSAGE_BYTES_MAX);
    const size_t begin = put_header(&w, node, to, node->local.request);
    next_level_put(&w);
    codec_end_block(&w, begin);
    codec_put_u32(&w, (uint32_t)node->local.len);
    codec_put_bytes(&w, node->local.bytes, node->local.len);
    ENSURE(!w.failed, "a command is bounded");
    return node->env->send(node->env, address, (uint8_t)PEER_PROPOSE, node->out, w.len);
}

static void
send_proposed(struct raft_node *node, const struct proposal *p, int rc, uint64_t index)
{
    uint8_t out[PROPOSED_BYTES_MAX];
    struct codec_writer w;

    codec_writer_init(&w, out, sizeof out);
    const size_t begin = put_header(&w, node, p->from_id, p->request);
    codec_put_i64(&w, rc);
    codec_put_u64(&w, index);
    next_level_put(&w);
    codec_end_block(&w, begin);
    ENSURE(!w.failed, "an answer is bounded");
    (void)node->env->send(node->env, p->from, (uint8_t)PEER_PROPOSED, out, w.len);
}

/* The last step of the own proposal. The slot is free before `done` runs: it may propose again. */
static void
local_finish(struct raft_node *node, int rc)
{
    void (*done)(void *data, int rc) = node->local.done;
    void *data = node->local.data;

    node->local.phase = LOCAL_FREE;
    if (done != NULL) {
        done(data, rc);
    }
}

/* An answer; the caller hears it when the own state shows it. */
static void
local_answer(struct raft_node *node, int rc, uint64_t index)
{
    node->local.rc = rc;
    node->local.index = index;
    node->local.phase = LOCAL_APPLYING;
    if (rc != HA_OK && rc != HA_EREFUSED) {
        node->local.index = 0;
    }
    node->env->wake(node->env);
}

int
raft_node_propose(struct raft_node *node,
                  const struct command *command,
                  void (*done)(void *data, int rc),
                  void *data)
{
    const size_t size = command_bytes_max(command);
    struct local *local = &node->local;

    if (local->phase != LOCAL_FREE) {
        return HA_EBUSY;
    }
    if (!node->is_started || node->is_failed || node->is_closing) {
        return HA_EFAILED;
    }
    /* An agent of an earlier version would end at such a command. */
    if (command->type == COMMAND_DOCUMENT &&
        document_check_size(
            command->document.bytes, command->document.len, node->fsm.state.level, NULL) != HA_OK) {
        return HA_ETOOBIG;
    }
    free(local->bytes);
    local->bytes = malloc(size);
    if (local->bytes == NULL) {
        return HA_ENOMEM;
    }
    /* After a start, the proposer remembers a later level than the log has applied. The form of
     * the lower level would drop fields, such as the one that says that a command is no consent. */
    const uint8_t applied = command_level(command, &node->fsm.state);
    const bool is_ahead = command->type != COMMAND_FOUND && command->level > applied;

    local->len = command_encode(command, is_ahead ? command->level : applied, local->bytes, size);
    if (local->len == 0) {
        return HA_EINVAL;
    }
    ENSURE(local->len % 8 == 0, "libraft 0.15 corrupts its log on any other length");
    local->phase = LOCAL_NEW;
    local->request = (uint64_t)node->env->random(node->env) << 32 | (uint32_t)(local->request + 1);
    local->done = done;
    local->data = data;
    local->deadline_ms = deadline(node);
    node->env->wake(node->env);
    return HA_OK;
}

/* The leader's queue: takes a proposal in, with a copy of its bytes. False when it is full. */
static bool
queue_push(struct raft_node *node, const struct proposal *p, const uint8_t *bytes)
{
    struct proposals *q = &node->proposals;
    uint32_t i = q->is_submitted ? 1 : 0;

    /* A member has one at a time: a newer one means that it gave the older one up. */
    while (i < q->n && (q->queue[i].from_id != p->from_id || q->queue[i].is_local != p->is_local)) {
        i++;
    }
    uint8_t *const copy = i < PROPOSALS_MAX ? malloc(p->len) : NULL;

    if (copy == NULL) {
        return false;
    }
    if (i < q->n) {
        free(q->queue[i].bytes);
    } else {
        q->n++;
        node->env->wake(node->env);
    }
    q->queue[i] = *p;
    q->queue[i].bytes = memcpy(copy, bytes, p->len);
    return true;
}

static void
queue_remove(struct raft_node *node, uint32_t i)
{
    struct proposals *q = &node->proposals;

    free(q->queue[i].bytes);
    memmove(&q->queue[i], &q->queue[i + 1], (q->n - i - 1) * sizeof q->queue[0]);
    q->n--;
}

/* Answers the proposal at `i` and takes it out. */
static void
queue_finish(struct raft_node *node, uint32_t i, int rc, uint64_t index)
{
    const struct proposal p = node->proposals.queue[i];

    queue_remove(node, i);
    if (!p.is_local) {
        send_proposed(node, &p, rc, index);
    } else if (node->local.phase == LOCAL_QUEUED && node->local.request == p.request) {
        local_answer(node, rc, index);
    }
}

/* Inside libraft: write down, nothing more. */
static void
apply_cb(struct raft_apply *req, int status, void *result)
{
    struct raft_node *node = req->data;

    node->proposals.is_answered = true;
    node->proposals.index = req->index;
    node->proposals.rc = status == 0 ? *(const int *)result : HA_EUNKNOWN;
    /* An entry without effect: whoever proposed bytes that nobody reads is refused. */
    if (status == 0 && node->proposals.rc != HA_OK) {
        node->proposals.rc = HA_EREFUSED;
    }
}

/* Hands the first of the queue to libraft. */
static void
queue_submit(struct raft_node *node)
{
    struct proposals *q = &node->proposals;
    struct raft_buffer buf = {.len = q->queue[0].len};

    buf.base = raft_malloc(buf.len);
    if (buf.base == NULL) {
        queue_finish(node, 0, HA_ENOTLEADER, 0);
        return;
    }
    memcpy(buf.base, q->queue[0].bytes, buf.len);
    q->req.data = node;
    q->is_submitted = true;
    q->is_answered = false;
    const int rv = compat_apply(&node->raft, &q->req, &buf, apply_cb);
    if (rv != 0) {
        q->is_submitted = false;
        raft_free(buf.base);
        queue_finish(node, 0, HA_ENOTLEADER, 0);
    }
    node_poll(node);
}

static void
queue_step(struct raft_node *node)
{
    struct proposals *q = &node->proposals;
    const int64_t now = node->env->now_ms(node->env);

    if (q->is_submitted && q->is_answered) {
        q->is_submitted = false;
        queue_finish(node, 0, q->rc, q->index);
    }
    for (uint32_t i = q->is_submitted ? 1 : 0; i < q->n;) {
        if (!node_is_leader(node) || now >= q->queue[i].deadline_ms) {
            queue_finish(node, i, HA_ENOTLEADER, 0);
        } else {
            i++;
        }
    }
    if (!q->is_submitted && q->n > 0 && node->is_ready && node->raft.transfer == NULL &&
        !node->change.wants_transfer) {
        queue_submit(node);
    }
}

/* The own proposal finds its way. */
static void
local_start(struct raft_node *node, const struct raft_view *view)
{
    struct local *local = &node->local;

    if (view->role == RAFT_ROLE_LEADER) {
        struct proposal p = {.is_local = true,
                             .from_id = node->raft.id,
                             .request = local->request,
                             .deadline_ms = local->deadline_ms,
                             .len = local->len};
        local->phase = LOCAL_QUEUED;
        if (!queue_push(node, &p, local->bytes)) {
            local_answer(node, HA_ENOTLEADER, 0);
        }
        return;
    }
    local->leader = view->leader;
    local->term = view->term;
    local->phase = LOCAL_FORWARDED;
    if (view->leader == 0 || view->leader == node->raft.id ||
        !send_propose(node, view->leader, view->leader_address)) {
        local_answer(node, HA_ENOTLEADER, 0);
    }
}

static void
local_step(struct raft_node *node)
{
    struct local *local = &node->local;
    struct raft_view view;

    if (local->phase == LOCAL_FREE) {
        return;
    }
    raft_node_get_view(node, &view);
    const bool is_late = node->env->now_ms(node->env) >= local->deadline_ms;
    switch (local->phase) {
    case LOCAL_NEW:
        local_start(node, &view);
        break;
    case LOCAL_FORWARDED:
        if (is_late || view.term != local->term || view.leader != local->leader) {
            local_answer(node, HA_EUNKNOWN, 0);
        }
        break;
    case LOCAL_APPLYING:
        if (view.applied_index >= local->index || local->index == 0) {
            local_finish(node, local->rc);
        } else if (is_late) {
            local_finish(node, HA_EUNKNOWN);
        }
        break;
    case LOCAL_FREE:
    case LOCAL_QUEUED:
        break;
    }
}

void
propose_step(struct raft_node *node)
{
    if (node->is_failed || node->is_closing) {
        if (node->local.phase != LOCAL_FREE) {
            const bool is_new = node->local.phase == LOCAL_NEW;
            local_finish(node, is_new ? HA_ENOTLEADER : HA_EUNKNOWN);
        }
        return;
    }
    queue_step(node);
    local_step(node);
}

void
propose_free(struct raft_node *node)
{
    while (node->proposals.n > 0) {
        queue_remove(node, 0);
    }
    free(node->local.bytes);
}

static void
receive_propose(struct raft_node *node,
                const char *from,
                uint64_t from_id,
                uint64_t request,
                struct codec_reader *r)
{
    struct proposal p = {.from_id = from_id, .request = request, .deadline_ms = deadline(node)};
    struct command command;
    const char *fault;

    p.len = codec_get_u32(r);
    if (p.len == 0 || p.len > COMMAND_BYTES_MAX + DOCUMENT_BYTES_MAX || p.len % 8 != 0 ||
        p.len > r->left) {
        sender_complain(node, "raft_bad_message", from, "a proposal that cannot be read");
        return;
    }
    const uint8_t *const bytes = r->at;

    (void)strncpy(p.from, from, sizeof p.from - 1);
    if (command_decode(&command, bytes, p.len) != HA_OK) {
        sender_complain(node, "raft_bad_message", from, "a command that cannot be decoded");
        send_proposed(node, &p, HA_EREFUSED, 0);
    } else if (node_is_leader(node) &&
               (fault = sender_proposal_fault(node, from_id, from, &command)) != NULL) {
        sender_complain(node, "raft_nonsense", from, fault);
        send_proposed(node, &p, HA_EREFUSED, 0);
    } else if (command.level > state_level(&node->fsm.state) || !node_is_leader(node) ||
               !sender_is_known(node, from_id, from) || !queue_push(node, &p, bytes)) {
        /* Its level, or its sender, may only be unknown here so far: the proposer asks again. */
        send_proposed(node, &p, HA_ENOTLEADER, 0);
    }
}

static void
receive_proposed(struct raft_node *node, uint64_t from_id, uint64_t request, struct codec_reader *r)
{
    const int64_t rc = codec_get_i64(r);
    const uint64_t index = codec_get_u64(r);

    next_level_get(r);
    if (r->failed || node->local.phase != LOCAL_FORWARDED || node->local.request != request ||
        node->local.leader != from_id) {
        return;
    }
    if (rc != HA_OK && rc != HA_EREFUSED && rc != HA_ENOTLEADER) {
        local_answer(node, HA_EUNKNOWN, 0);
        return;
    }
    local_answer(node, (int)rc, index);
}

void
propose_receive(
    struct raft_node *node, const char *from, uint8_t type, const void *body, size_t len)
{
    struct codec_reader r;

    codec_reader_init(&r, body, len);
    struct codec_reader header = codec_get_block(&r);
    const uint64_t from_id = codec_get_u64(&header);
    const uint64_t to = codec_get_u64(&header);
    const uint64_t request = codec_get_u64(&header);
    if (header.failed || from_id == 0) {
        sender_complain(node, "raft_bad_message", from, "a proposal that cannot be read");
        return;
    }
    if (to != (node->raft.id ^ node->era)) {
        return;
    }
    if (type == PEER_PROPOSE) {
        next_level_get(&header);
        r.failed = r.failed || header.failed;
        receive_propose(node, from, from_id, request, &r);
    } else if (type == PEER_PROPOSED) {
        receive_proposed(node, from_id, request, &header);
    }
}

uint64_t
raft_node_sender_id(uint8_t type, const void *body, size_t len)
{
    struct codec_reader r;

    codec_reader_init(&r, body, len);
    if (type == PEER_RAFT) {
        (void)codec_get_u8(&r);
    }
    struct codec_reader header = codec_get_block(&r);

    return codec_get_u64(&header);
}
