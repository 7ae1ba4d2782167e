#include "raft/offline.h"

#include <stdlib.h>

#include "base/memory.h"
#include "raft/configuration.h"
#include "raft/fsm.h"
#include "store/commands/snapshot.h"
#include "store/disk/durable.h"
#include "store/disk/log.h"
#include "store/state/state_check.h"

static int
take_voters(const void *bytes, size_t len, struct raft_offline *out, struct err *err)
{
    struct raft_configuration conf;

    if (configuration_decode(&conf, bytes, len) != HA_OK) {
        return err_set(err, HA_ECORRUPT, "a configuration in the log is unreadable");
    }
    out->n_voters = 0;
    for (unsigned i = 0; i < conf.n && out->n_voters < HA_COUNT_OF(out->voters); i++) {
        if (conf.servers[i].role == RAFT_VOTER) {
            out->voters[out->n_voters++] = conf.servers[i].id;
        }
    }
    raft_configuration_close(&conf);
    return HA_OK;
}

static int
take_snapshot(const struct log_snapshot *s,
              struct fsm *fsm,
              struct raft_offline *out,
              struct err *err)
{
    if (fsm_read_snapshot(&fsm->state, s->data, s->len, err) != HA_OK) {
        return err->code;
    }
    const int rc = snapshot_decode_whole(&fsm->state, &fsm->document, s->data, s->len);

    ENSURE(rc == HA_OK, "what was read once can be read again");
    out->last_term = s->term;
    out->last_index = s->index;
    return take_voters(s->configuration, s->configuration_len, out, err);
}

static int
take_entry(const struct log_entry *e, struct fsm *fsm, struct raft_offline *out, struct err *err)
{
    union {
        const void *read;
        void *any;
    } bytes = {.read = e->data}; /* libraft's buffers are not constant */
    void *result;

    out->last_term = e->term;
    out->last_index++;
    if (e->type == RAFT_CHANGE) {
        return take_voters(e->data, e->len, out, err);
    }
    if (e->type == RAFT_COMMAND) {
        (void)fsm->raft.apply(
            &fsm->raft, &(struct raft_buffer){.base = bytes.any, .len = e->len}, &result);
    }
    return fsm->err.code == HA_OK ? HA_OK : err_set(err, fsm->err.code, "%s", fsm->err.text);
}

static int
replay(const struct log_loaded *l, struct raft_offline *out, struct err *err)
{
    struct fsm *fsm = MUST(calloc(1, sizeof *fsm));
    int rc = HA_OK;

    fsm_init(fsm);
    out->term = l->term;
    out->last_term = out->last_index = out->n_voters = 0;
    if (l->has_snapshot) {
        rc = take_snapshot(&l->snapshot, fsm, out, err);
    }
    if (rc == HA_OK && l->n_entries > 0 && l->first_index > out->last_index + 1) {
        rc = err_set(err, HA_ECORRUPT, "the log does not continue its snapshot");
    }
    for (size_t i = 0; rc == HA_OK && i < l->n_entries; i++) {
        if (l->first_index + i > out->last_index) {
            rc = take_entry(&l->entries[i], fsm, out, err);
        }
    }
    out->state = fsm->state;
    document_store_copy(&out->document, &fsm->document);
    free(fsm);
    return rc;
}

int
raft_offline_read(struct fs *fs, const char *dir, struct raft_offline *out, struct err *err)
{
    struct log_loaded loaded = {0};
    struct log *log;
    int rc = log_open(fs, dir, &log, err);

    if (rc != HA_OK) {
        return rc;
    }
    rc = log_load(log, &loaded, err);
    if (rc == HA_OK) {
        rc = replay(&loaded, out, err);
        log_loaded_free(&loaded);
    }
    log_close(log);
    return rc;
}

static struct raft_buffer
encode_sole_voter(const struct member *m)
{
    struct raft_configuration conf;
    struct raft_buffer encoded = {0};

    raft_configuration_init(&conf);
    const bool is_made = raft_configuration_add(&conf, m->id, m->address, RAFT_VOTER) == 0 &&
                         configuration_encode(&conf, &encoded) == HA_OK;

    REQUIRE(is_made, "there is memory");
    raft_configuration_close(&conf);
    return encoded;
}

int
raft_offline_lead(
    struct fs *fs, const char *dir, const struct raft_offline *from, uint64_t id, struct err *err)
{
    const char *fault = state_fault(&from->state);
    struct log *log;

    REQUIRE(state_member(&from->state, id) != NULL, "the only server is a member");
    if (fault != NULL) {
        return err_set(err, HA_ECORRUPT, "the state would break a rule: %s", fault);
    }
    int rc = log_open(fs, dir, &log, err);

    if (rc != HA_OK) {
        return rc;
    }
    const struct raft_buffer conf = encode_sole_voter(state_member(&from->state, id));
    void *data = MUST(malloc(LOG_SNAPSHOT_BYTES_MAX));
    const struct log_snapshot snapshot = {
        .index = from->last_index,
        .term = from->term,
        .configuration_index = from->last_index,
        .configuration = conf.base,
        .configuration_len = conf.len,
        .data = data,
        .len = snapshot_encode_whole(&from->state, &from->document, data, LOG_SNAPSHOT_BYTES_MAX)};

    ENSURE(snapshot.len > 0, "the log takes every snapshot");
    log_set_level(log, state_level(&from->state));
    rc = log_vote_set(log, from->term, id, err);
    if (rc == HA_OK) {
        rc = log_snapshot_put(log, &snapshot, 0, err);
    }
    free(data);
    raft_free(conf.base);
    log_close(log);
    return rc;
}

int
raft_offline_follow(struct fs *fs, const char *dir, uint64_t term, struct err *err)
{
    struct log *log;
    int rc = durable_discard_log(fs, dir, err);

    if (rc == HA_OK) {
        rc = log_open(fs, dir, &log, err);
    }
    if (rc == HA_OK) {
        rc = log_vote_set(log, term, 0, err);
        log_close(log);
    }
    return rc;
}
