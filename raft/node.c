/*
 * A node's life, and its turn: from the top of the loop come proposals, changes and all callbacks.
 */
#include "raft/node.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/net/peer/peer.h"
#include "base/require.h"
#include "raft/io_disk.h"
#include "raft/node_internal.h"

/* Each change of the document carries all of it, and libraft has its whole log in memory. */
static void
plan_snapshot(struct raft_node *node)
{
    const bool is_large = node->fsm.document.current.len > DOCUMENT_SMALL_BYTES_MAX;
    const bool is_due = is_large && node->fsm.applied_bytes > SNAPSHOT_LARGE_BYTES;
    const bool keeps_few = is_large && node->snapshot_trailing > SNAPSHOT_LARGE_TRAILING;

    raft_set_snapshot_threshold(&node->raft, is_due ? 1 : node->snapshot_threshold);
    raft_set_snapshot_trailing(&node->raft,
                               keeps_few ? SNAPSHOT_LARGE_TRAILING : node->snapshot_trailing);
}

static void
on_apply(void *data, const void *bytes, size_t len, int rc)
{
    struct raft_node *node = data;

    log_set_level(node->log, state_level(&node->fsm.state));
    plan_snapshot(node);
    if (node->on_apply != NULL) {
        node->on_apply(node->callbacks.data, node->raft.last_applied + 1, bytes, len, rc);
    }
}

static void
set_up_raft(struct raft_node *node, const struct raft_node_config *config)
{
    struct raft *r = &node->raft;

    raft_set_election_timeout(r, config->election_ms);
    raft_set_heartbeat_timeout(r, config->heartbeat_ms);
    node->snapshot_threshold =
        config->snapshot_threshold != 0 ? config->snapshot_threshold : SNAPSHOT_THRESHOLD;
    /* A trailing of 0 is how libraft asks to install a leader's snapshot. */
    node->snapshot_trailing =
        config->snapshot_trailing != 0 ? config->snapshot_trailing : SNAPSHOT_TRAILING;
    plan_snapshot(node);
    raft_set_install_snapshot_timeout(r, INSTALL_TIMEOUT_MS);
    raft_set_max_catch_up_rounds(r, CATCH_UP_ROUNDS);
    raft_set_max_catch_up_round_duration(r, CATCH_UP_ROUND_MS);
    raft_set_pre_vote(r, true);
    compat_set_up(r);
}

int
raft_node_open(const struct raft_node_config *config, struct raft_node **out, struct err *err)
{
    struct raft_node *node = calloc(1, sizeof *node);
    int rc = HA_ENOMEM;

    REQUIRE(config->id != 0 && config->heartbeat_ms > 0 &&
                config->heartbeat_ms < config->election_ms,
            "a member has an id, and a heartbeat comes before an election");
    *out = NULL;
    if (node == NULL) {
        return err_set(err, rc, "no memory for a Raft node");
    }
    node->env = config->env;
    node->id = config->id;
    node->era = config->era;
    node->callbacks = config->callbacks;
    node->on_apply = config->on_apply;
    node->out = malloc(MESSAGE_BYTES_MAX);
    if (node->out == NULL) {
        rc = err_set(err, rc, "no memory for a Raft node");
        goto out;
    }
    rc = log_open(config->fs, config->dir, &node->log, err);
    if (rc != HA_OK) {
        goto out;
    }
    fsm_init(&node->fsm);
    node->fsm.data = node;
    node->fsm.on_apply = on_apply;
    io_init(node);
    if (raft_init(&node->raft, &node->io, &node->fsm.raft, config->id, config->address) != 0) {
        rc = err_set(err, HA_EFAILED, "raft_init: %s", raft_errmsg(&node->raft));
        goto out;
    }
    set_up_raft(node, config);
    *out = node;
    return HA_OK;
out:
    if (node->log != NULL) {
        log_close(node->log);
    }
    free(node->out);
    free(node);
    return rc;
}

/* libraft's code as ours; what happened below raft_io is more precise. */
static int
start_error(struct raft_node *node, int rv, const char *what, struct err *err)
{
    if (node->err.code != HA_OK) {
        return err_set(err, node->err.code, "%s: %.400s", what, node->err.text);
    }
    return err_set(err,
                   rv == RAFT_CORRUPT || rv == RAFT_MALFORMED ? HA_ECORRUPT : HA_EFAILED,
                   "%s: %s",
                   what,
                   raft_errmsg(&node->raft));
}

/* Hands a first or a forced configuration to libraft, which hands it to io_load.c. */
static int
write_configuration(struct raft_node *node,
                    const struct raft_server_view *servers,
                    size_t n,
                    int (*write)(struct raft *r, const struct raft_configuration *conf))
{
    struct raft_configuration conf;
    int rv = 0;

    REQUIRE(!node->is_started && n > 0 && n <= RAFT_SERVERS_MAX, "before the start, with servers");
    node->err = (struct err){0};
    raft_configuration_init(&conf);
    for (size_t i = 0; i < n && rv == 0; i++) {
        rv = raft_configuration_add(&conf,
                                    servers[i].id,
                                    servers[i].address,
                                    servers[i].is_voter ? RAFT_VOTER : RAFT_SPARE);
    }
    if (rv == 0) {
        rv = write(&node->raft, &conf);
    }
    raft_configuration_close(&conf);
    return rv;
}

int
raft_node_bootstrap(struct raft_node *node,
                    const struct raft_server_view *servers,
                    size_t n,
                    struct err *err)
{
    const int rv = write_configuration(node, servers, n, raft_bootstrap);

    return rv == 0 ? HA_OK : start_error(node, rv, "bootstrap", err);
}

int
raft_node_recover(struct raft_node *node,
                  const struct raft_server_view *servers,
                  size_t n,
                  struct err *err)
{
    const int rv = write_configuration(node, servers, n, raft_recover);

    return rv == 0 ? HA_OK : start_error(node, rv, "recover", err);
}

int
raft_node_start(struct raft_node *node, struct err *err)
{
    REQUIRE(!node->is_started && !node->is_closing, "started once");
    node->err = (struct err){0};
    const int rv = raft_start(&node->raft);
    if (rv != 0) {
        const int rc = start_error(node, rv, "start", err);
        node->is_failed = true;
        node->is_fatal_told = true;
        return rc;
    }
    node->is_started = true;
    node_poll(node);
    return HA_OK;
}

void
raft_node_receive(
    struct raft_node *node, const char *from, uint8_t type, const void *body, size_t len)
{
    if (!node->is_started || node->is_failed || node->is_closing) {
        return;
    }
    if (type == PEER_RAFT) {
        io_receive(node, from, body, len);
    } else {
        propose_receive(node, from, type, body, len);
    }
}

void
raft_node_tick(struct raft_node *node)
{
    if (!node->is_started || node->is_failed || node->is_closing || node->tick_cb == NULL) {
        return;
    }
    if (!node->is_installing) {
        io_begin_own_term(node);
    }
    /* Until the term is on disk no election begins, and a single voter does not lead in it. */
    if (!node->is_installing && node->n_votes_queued == 0 && !io_disk_awaits_configuration(node)) {
        io_end_lost_elections(node);
        node->tick_cb(&node->io);
    }
    node_poll(node);
}

/* Everything but the indexes, which change with every entry. */
static bool
is_view_changed(const struct raft_view *a, const struct raft_view *b)
{
    if (a->role != b->role || a->is_ready != b->is_ready || a->is_changing != b->is_changing ||
        a->is_uncommitted != b->is_uncommitted || a->term != b->term || a->leader != b->leader ||
        a->n_servers != b->n_servers || strcmp(a->leader_address, b->leader_address) != 0) {
        return true;
    }
    for (uint32_t i = 0; i < a->n_servers; i++) {
        if (a->servers[i].id != b->servers[i].id ||
            a->servers[i].is_voter != b->servers[i].is_voter ||
            a->servers[i].is_reader != b->servers[i].is_reader ||
            strcmp(a->servers[i].address, b->servers[i].address) != 0) {
            return true;
        }
    }
    return false;
}

static void
tell(struct raft_node *node)
{
    struct raft_view view;

    raft_node_get_view(node, &view);
    if (node->fsm.is_changed && !node->is_failed) {
        node->fsm.is_changed = false;
        if (node->callbacks.on_document != NULL) {
            node->callbacks.on_document(
                node->callbacks.data, &node->fsm.state, &node->fsm.document);
        }
        if (node->callbacks.on_state != NULL) {
            node->callbacks.on_state(
                node->callbacks.data, &node->fsm.state, node->raft.last_applied);
        }
    }
    if (is_view_changed(&view, &node->view)) {
        node->view = view;
        if (node->callbacks.on_view != NULL) {
            node->callbacks.on_view(node->callbacks.data, &view);
        }
    }
    if (node->is_failed && !node->is_fatal_told) {
        node->is_fatal_told = true;
        if (node->callbacks.on_fatal != NULL) {
            node->callbacks.on_fatal(node->callbacks.data, &node->err);
        }
    }
}

static void
raft_closed(struct raft *r)
{
    struct raft_node *node = (struct raft_node *)r;

    node->is_closed = true;
}

void
raft_node_close(struct raft_node *node, void (*closed)(void *data), void *data)
{
    REQUIRE(!node->is_closing, "closed once");
    node->is_closing = true;
    node->closed = closed;
    node->closed_data = data;
    raft_close(&node->raft, raft_closed);
    node->env->wake(node->env);
}

/* True when the node is gone. */
static bool
close_step(struct raft_node *node)
{
    void (*closed)(void *data) = node->closed;
    void *data = node->closed_data;

    if (node->is_disk_busy) {
        return false;
    }
    io_disk_cancel(node);
    io_finish_sends(node, true);
    node->io_closed(&node->io);
    ENSURE(node->is_closed, "libraft released the node");
    propose_step(node);
    propose_free(node);
    log_close(node->log);
    free(node->out);
    free(node);
    if (closed != NULL) {
        closed(data);
    }
    return true;
}

void
raft_node_turn(struct raft_node *node)
{
    if (node->is_closing) {
        (void)close_step(node);
        return;
    }
    io_disk_next(node);
    propose_step(node);
    change_step(node);
    tell(node);
}
