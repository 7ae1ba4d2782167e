/* What a node answers about itself; nothing here changes it. */
#include "raft/view.h"

#include <string.h>

#include "raft/node_internal.h"

bool
node_is_leader(const struct raft_node *node)
{
    return node->is_started && !node->is_failed && !node->is_closing &&
           node->raft.state == RAFT_LEADER;
}

static enum raft_role
view_role(const struct raft_node *node)
{
    if (!node->is_started || node->is_failed || node->is_closing) {
        return RAFT_ROLE_NONE;
    }
    switch (node->raft.state) {
    case RAFT_FOLLOWER:
        return RAFT_ROLE_FOLLOWER;
    case RAFT_CANDIDATE:
        return RAFT_ROLE_CANDIDATE;
    case RAFT_LEADER:
        return RAFT_ROLE_LEADER;
    default:
        return RAFT_ROLE_NONE;
    }
}

/* A follower forgets its leader when it stands for election, which only a voter does. The others
 * must lose it too, or they would never ask whether they are still members. */
bool
node_has_lost_leader(const struct raft_node *node)
{
    const struct raft *r = &node->raft;

    for (unsigned i = 0; i < r->configuration.n; i++) {
        if (r->configuration.servers[i].id == r->id &&
            r->configuration.servers[i].role == RAFT_VOTER) {
            return false;
        }
    }
    return r->state == RAFT_FOLLOWER &&
           node->env->now_ms(node->env) >= node->appended_at_ms + 2 * (int64_t)r->election_timeout;
}

void
raft_node_get_view(const struct raft_node *node, struct raft_view *view)
{
    /* libraft's getters take a mutable pointer and change nothing. */
    struct raft *r = (struct raft *)(uintptr_t)&node->raft;
    const char *address = NULL;
    raft_id leader = 0;

    memset(view, 0, sizeof *view);
    view->role = view_role(node);
    if (view->role == RAFT_ROLE_NONE) {
        return;
    }
    view->is_ready = node->is_ready;
    view->is_changing = change_is_pending(node);
    view->is_uncommitted = r->configuration_uncommitted_index != 0;
    view->term = r->current_term;
    raft_leader(r, &leader, &address);
    if (leader != 0 && address != NULL && !node_has_lost_leader(node)) {
        view->leader = leader;
        (void)strncpy(view->leader_address, address, sizeof view->leader_address - 1);
    }
    view->commit_index = r->commit_index;
    view->applied_index = r->last_applied;
    view->last_index = raft_last_index(r);
    for (unsigned i = 0; i < r->configuration.n && i < RAFT_SERVERS_MAX; i++) {
        struct raft_server_view *s = &view->servers[view->n_servers++];
        s->id = r->configuration.servers[i].id;
        s->is_voter = r->configuration.servers[i].role == RAFT_VOTER;
        s->is_reader = r->configuration.servers[i].role == RAFT_STANDBY;
        (void)strncpy(s->address, r->configuration.servers[i].address, sizeof s->address - 1);
    }
}

bool
change_is_pending(const struct raft_node *node)
{
    return node->change.kind != CHANGE_NONE || node->change.wants_transfer ||
           node->raft.transfer != NULL;
}

bool
raft_node_has_stale_configuration(const struct raft_node *node)
{
    const struct configuration_row *row = configuration_history_at(&node->history, UINT64_MAX);
    struct raft_buffer used = {0};

    if (view_role(node) == RAFT_ROLE_NONE || node->disk_head != NULL || row == NULL) {
        return false;
    }
    const bool is_newest = node->raft.configuration.n > 0 &&
                           configuration_encode(&node->raft.configuration, &used) == HA_OK &&
                           used.len == row->len && memcmp(used.base, row->bytes, row->len) == 0;

    raft_free(used.base);
    return !is_newest;
}
