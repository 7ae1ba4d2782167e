/*
 * What follows every call into libraft: finished sends, the barrier of a new leader, readiness, the
 * commit notice, and the watch over what libraft did.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raft/compat.h"
#include "raft/node_internal.h"

static void
barrier_cb(struct raft_barrier *req, int status)
{
    (void)req;
    (void)status;
}

/* The first entry of the own term, or where it would be. */
static uint64_t
own_first(struct raft *r)
{
    uint64_t index = raft_last_index(r) + 1;

    while (index > 1 && compat_term_at(r, index - 1) == r->current_term) {
        index--;
    }
    return index;
}

/* A new leader's first entry, at once; libraft may have made it. Everything that is decided waits
 * for its commit. */
static void
propose_barrier(struct raft_node *node)
{
    struct raft *r = &node->raft;
    const uint64_t index = own_first(r);

    node->barrier_term = r->current_term;
    node->guard.own_first = index;
    memset(node->marks, 0, sizeof node->marks);
    if (index <= raft_last_index(r)) {
        return;
    }
    const int rv = raft_barrier(r, &node->barrier, barrier_cb);
    if (rv != 0) {
        /* Tried again at the next poll; until then nothing counts. */
        node->guard.own_first = 0;
        node->barrier_term = 0;
        node_log(node, LOG_LEVEL_WARN, "raft_barrier_failed", "%s", raft_strerror(rv));
    }
}

static void
poll_role(struct raft_node *node)
{
    struct raft *r = &node->raft;

    if (r->state != RAFT_LEADER) {
        node->guard.own_first = 0;
        node->barrier_term = 0;
    } else if (node->barrier_term != r->current_term) {
        propose_barrier(node);
    }
    node->is_ready = node->guard.own_first != 0 && r->last_applied >= node->guard.own_first;
}

static unsigned
count_voters(const struct raft *r)
{
    unsigned n = 0;

    for (unsigned i = 0; i < r->configuration.n; i++) {
        n += r->configuration.servers[i].role == RAFT_VOTER ? 1 : 0;
    }
    return n;
}

/* The watch: what guard G1 makes impossible must not have happened. No callback has told anybody
 * of it yet, so stopping here undoes it. A single voter's disk alone decides: not watched. */
static void
poll_commit(struct raft_node *node)
{
    struct raft *r = &node->raft;

    if (r->commit_index <= node->commit_seen) {
        return;
    }
    if (r->state == RAFT_LEADER && count_voters(r) > 1 &&
        (node->guard.own_first == 0 || r->commit_index < node->guard.own_first)) {
        node_fail(node, "an entry of an older term was counted as committed", NULL);
        return;
    }
    node->commit_seen = r->commit_index;
}

static void
poll_faults(struct raft_node *node)
{
    if (node->fsm.err.code != HA_OK) {
        char what[64];

        (void)snprintf(what,
                       sizeof what,
                       "behind entry %" PRIu64,
                       (uint64_t)node->raft.last_applied - node->fsm.n_unread);
        node_fail(node, what, &node->fsm.err);
    } else if (node->raft.state == RAFT_UNAVAILABLE) {
        node_fail(node, raft_errmsg(&node->raft), NULL);
    }
}

void
node_poll(struct raft_node *node)
{
    if (!node->is_started || node->is_failed || node->is_closing || node->is_polling) {
        return;
    }
    node->is_polling = true;
    io_finish_sends(node, false);
    poll_role(node);
    io_release_held(node);
    io_finish_sends(node, false);
    poll_role(node);
    compat_fire_requests(&node->raft);
    poll_commit(node);
    poll_faults(node);
    if (node->raft.state == RAFT_LEADER && !node->is_failed) {
        io_send_commit(node);
    }
    node->is_polling = false;
    /* Proposals, changes and callbacks follow from the top of the loop. */
    node->env->wake(node->env);
}
