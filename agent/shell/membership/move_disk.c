#include "agent/shell/membership/move_disk.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/membership/move_order.h"
#include "agent/shell/membership/identity.h"
#include "base/command_name.h"
#include "base/memory.h"
#include "base/system/clock.h"
#include "raft/offline.h"
#include "store/disk/document_file.h"
#include "store/disk/durable.h"
#include "store/disk/fs_replace.h"
#include "store/document/document_move.h"

#define ORDER_FILE "move"

int
move_keep_order(const struct agent *agent, const char *text, size_t len, struct err *err)
{
    const struct fs_content content = {ORDER_FILE, text, len};

    return fs_replace(fs_posix(), agent->config.state_dir, &content, NULL, err);
}

/* out->id stays 0 if there is none. */
static int
load_order(const char *path, struct move_order *out, struct err *err)
{
    void *text = NULL;
    size_t len = 0;
    struct err why = {0};
    int rc = fs_posix()->read_all(fs_posix(), path, &text, &len, &why);

    if (rc == HA_OK) {
        rc = move_order_parse(text, len, out, &why);
        free(text);
    }
    return rc == HA_OK || rc == HA_ENOTFOUND ? HA_OK : err_set(err, rc, "%s: %s", path, why.text);
}

/* A document that cannot take the longer addresses stays, for nobody can shorten it now. */
static void
move_document(const struct move *move, struct raft_offline *log)
{
    const struct document *before = &log->document.current;
    struct document *after = MUST(calloc(1, sizeof *after));
    struct document_draft *draft = MUST(malloc(sizeof *draft));
    struct err err = {0};

    document_draft_open(draft, after);
    if (document_move(before, move, draft, &err) != HA_OK ||
        document_check_size(after->bytes, after->len, log->state.level, &err) != HA_OK) {
        log_write(
            LOG_LEVEL_ERROR,
            "move",
            "tags and per-member settings still refer to the old addresses, so set them again: %s",
            err.text);
    } else if (after->len != before->len || memcmp(after->bytes, before->bytes, after->len) != 0) {
        const struct document_change change = {.replaces = before->version,
                                               .wall_ms = clock_wall_ms(),
                                               .bytes = after->bytes,
                                               .len = after->len,
                                               .who = UNNAMED("hactl members move"),
                                               .note = "the members have other addresses"};

        document_store_advance(&log->document, &change, log->state.level);
        log->state.document_version = before->version;
    }
    free(draft);
    free(after);
}

/* A server may start before Raft has spoken, and must not get another member's settings. */
static int
remember(const char *dir, const struct raft_offline *log, struct err *err)
{
    struct document_memory *memory = MUST(calloc(1, sizeof *memory));

    memory->cluster_id = log->state.cluster_id;
    memory->era = log->state.era;
    memory->level = state_level(&log->state);
    document_store_copy(&memory->store, &log->document);
    int rc = document_file_save(fs_posix(), dir, memory, err);

    free(memory);
    if (rc == HA_OK &&
        (rc = state_cache_save(fs_posix(), dir, &log->state, log->last_index)) != HA_OK) {
        (void)err_set(err, rc, "cannot write to %s: %s", dir, err_code_text(rc));
    }
    return rc;
}

static int
lead(const char *dir, struct move_order *order, struct err *err)
{
    struct raft_offline *log = MUST(calloc(1, sizeof *log));
    int rc = raft_offline_read(fs_posix(), dir, log, err);

    if (rc == HA_OK) {
        rc = move_resolve(&order->move, &log->state, err);
    }
    if (rc == HA_OK) {
        move_apply(&order->move, &log->state);
        move_document(&order->move, log);
        log->term = order->term > log->term ? order->term : log->term + 1;
        log->last_index++;
        rc = raft_offline_lead(fs_posix(), dir, log, order->id, err);
    }
    if (rc == HA_OK) {
        rc = remember(dir, log, err);
    }
    free(log);
    return rc;
}

static int
carry_out(const struct config *c,
          struct move_order *order,
          struct durable *durable,
          struct err *err)
{
    const char *dir = c->state_dir;
    /* First, because a member without a state accepts no other address than the kept one. */
    int rc = identity_keep_address(dir, c->core.address, err);

    if (rc == HA_OK) {
        rc = order->source == durable->id ? lead(dir, order, err)
                                          : raft_offline_follow(fs_posix(), dir, order->term, err);
    }
    if (rc != HA_OK) {
        return err_prefix(err, "cannot change the members' addresses");
    }
    /* After a swap the list is the founders' again, and Raft would begin a second time. */
    durable->is_bootstrapped = false;
    durable->founded = 0;
    log_write(LOG_LEVEL_INFO,
              "move",
              "the members' addresses were changed; this member %s",
              order->source == durable->id ? "had the newest Raft log"
                                           : "gets the Raft log from another member");
    return durable_save(fs_posix(), dir, durable, err);
}

static int
remove_order(const char *dir, const char *path, struct err *err)
{
    const int rc = fs_posix()->unlink(fs_posix(), path, err);

    return rc == HA_OK ? fs_posix()->sync_dir(fs_posix(), dir, err) : rc;
}

static int
await_order(struct agent *agent, struct err *err)
{
    agent->config.core.awaits_move = true;
    agent->waiting_log = MUST(calloc(1, sizeof *agent->waiting_log));
    return raft_offline_read(fs_posix(), agent->config.state_dir, agent->waiting_log, err);
}

/* Only an operator knows whether a machine was moved or copied. The only member of a cluster needs
 * nobody's grant at any address, so it goes on by itself. */
static int
compare_address(struct agent *agent, struct durable *durable, struct err *err)
{
    const struct config *c = &agent->config;
    struct state *state = MUST(malloc(sizeof *state));
    struct move_order alone = {.id = durable->id, .source = durable->id, .move.n = 1};
    uint64_t index;
    const struct member *self =
        state_cache_load(fs_posix(), c->state_dir, state, &index, NULL) == HA_OK
            ? state_member(state, durable->id)
            : NULL;
    int rc = HA_OK;

    if (self != NULL && strcmp(self->address, c->core.address) != 0) {
        log_write(LOG_LEVEL_WARN,
                  "move",
                  "this node's address has changed: the state in HA_STATE_DIR belongs to the "
                  "address %s, but this node's address is %s. For instructions, run: hactl status",
                  self->address,
                  c->core.address);
        alone.move.rows[0].id = durable->id;
        memcpy(alone.move.rows[0].to, c->core.address, HA_ADDRESS_MAX);
        rc = state_count_members(state) == 1 && c->core.declaration.n_members == 1
                 ? carry_out(c, &alone, durable, err)
                 : await_order(agent, err);
    }
    free(state);
    return rc;
}

int
move_at_start(struct agent *agent, struct durable *durable, struct err *err)
{
    const char *dir = agent->config.state_dir;
    struct move_order order = {0};
    char path[FS_PATH_MAX];
    int rc = fs_path(path, dir, ORDER_FILE, err);

    if (rc != HA_OK || (rc = load_order(path, &order, err)) != HA_OK) {
        return rc;
    }
    if (order.id != 0 && order.id == durable->id) {
        if (order.source == 0) {
            return await_order(agent, err);
        }
        rc = carry_out(&agent->config, &order, durable, err);
    }
    if (rc == HA_OK && order.id != 0) {
        rc = remove_order(dir, path, err);
    }
    return rc == HA_OK ? compare_address(agent, durable, err) : rc;
}
