#include "agent/core/io/message.h"

#include <string.h>

#include "agent/core/io/message_mile.h"
#include "base/codec.h"
#include "base/next_level.h"
#include "base/raft_role.h"

/* For people: a later version may say more than there is room for. Cut between two characters of
 * UTF-8, for the text goes into JSON. */
static void
get_words(struct codec_reader *r, char *out, size_t size)
{
    struct codec_reader text = codec_get_block(r);
    size_t len = text.left;

    memset(out, 0, size);
    if (len >= size) {
        len = size - 1;
        while (len > 0 && (text.at[len] & 0xc0) == 0x80) {
            len--;
        }
    }
    if (!text.failed && len > 0 && memchr(text.at, 0, len) != NULL) {
        r->failed = true;
        return;
    }
    codec_get_bytes(&text, out, len);
}

static void
put_settings(struct codec_writer *w, const struct pg_settings_facts *s)
{
    codec_put_u64(w, s->version);
    codec_put_bool(w, s->is_read);
    codec_put_bool(w, s->only_lowers);
    codec_put_u8(w, s->fault);
    codec_put_text(w, s->faulty);
    codec_put_text(w, s->pending);
}

static void
get_settings(struct codec_reader *r, struct pg_settings_facts *s)
{
    s->version = codec_get_u64(r);
    s->is_read = codec_get_bool(r);
    s->only_lowers = codec_get_bool(r);
    s->fault = codec_get_enum(r, PG_SETTINGS_UNCLEAR, PG_SETTINGS_UNCLEAR);
    get_words(r, s->faulty, sizeof s->faulty);
    get_words(r, s->pending, sizeof s->pending);
}

static void
put_facts(struct codec_writer *w, const struct pg_facts *f)
{
    const size_t begin = codec_begin_block(w);

    codec_put_u8(w, next_level_value(f->run, PG_RUN_STARTING, PG_RUN_COUNT));
    codec_put_u8(w, f->data);
    codec_put_u64(w, f->sysid);
    codec_put_bool(w, f->is_in_recovery);
    codec_put_bool(w, f->is_streaming);
    codec_put_bool(w, f->has_receiver);
    codec_put_text(w, f->upstream);
    codec_put_u32(w, f->timeline);
    codec_put_u64(w, f->lsn);
    codec_put_u64(w, f->replay_lsn);
    codec_put_u32(w, f->timeline_before);
    codec_put_u64(w, f->fork_lsn);
    codec_put_u64(w, f->lineage);
    codec_put_bool(w, f->is_shut_down);
    codec_put_u32(w, f->control_timeline);
    codec_put_u64(w, f->checkpoint_lsn);
    codec_put_u64(w, f->min_recovery_lsn);
    codec_put_bool(w, f->was_primary);
    codec_put_i64(w, f->exit_status);
    codec_put_u32(w, f->version);
    codec_put_bool(w, f->is_fresh_copy);
    codec_put_bool(w, f->has_old);
    codec_put_bool(w, f->misses_wal);
    codec_put_u64(w, f->clone_done_bytes);
    codec_put_u64(w, f->clone_total_bytes);
    codec_put_u64(w, f->clone_rate);
    codec_put_u8(w, f->replay);
    codec_put_bool(w, f->lacks_snapshot);
    codec_put_bool(w, f->has_only_member_slots);
    codec_put_u64(w, f->unarchived.lsn);
    codec_put_u32(w, f->unarchived.timeline);
    put_settings(w, &f->settings);
    codec_put_bool(w, f->rejects_clients);
    codec_put_u32(w, f->slots_sum);
    codec_put_bool(w, f->prepares_gateways);
    codec_put_u32(w, f->diverged.n_cases);
    codec_put_u32(w, f->diverged.n_unsaved);
    codec_put_u64(w, f->diverged.n_commits);
    codec_put_text(w, f->logical_slots);
    codec_put_bool(w, f->has_unlogged_rows);
    codec_put_u32(w, f->lost_slots.n);
    codec_put_text(w, f->lost_slots.names);
    next_level_put(w);
    codec_end_block(w, begin);
}

static void
get_facts(struct codec_reader *outer, struct pg_facts *f)
{
    struct codec_reader block = codec_get_block(outer);
    struct codec_reader *r = &block;
    const uint8_t run = next_level_value(codec_get_u8(r), PG_RUN_COUNT, PG_RUN_STARTING);

    f->run = run < PG_RUN_COUNT ? run : (uint8_t)PG_RUN_UNKNOWN;
    f->data = codec_get_enum(r, PG_DATA_UNCLEAR, PG_DATA_UNCLEAR);
    f->sysid = codec_get_u64(r);
    f->is_in_recovery = codec_get_bool(r);
    f->is_streaming = codec_get_bool(r);
    f->has_receiver = codec_get_bool(r);
    codec_get_text(r, f->upstream, sizeof f->upstream);
    f->timeline = codec_get_u32(r);
    f->lsn = codec_get_u64(r);
    f->replay_lsn = codec_get_u64(r);
    f->timeline_before = codec_get_u32(r);
    f->fork_lsn = codec_get_u64(r);
    f->lineage = codec_get_u64(r);
    f->is_shut_down = codec_get_bool(r);
    f->control_timeline = codec_get_u32(r);
    f->checkpoint_lsn = codec_get_u64(r);
    f->min_recovery_lsn = codec_get_u64(r);
    f->was_primary = codec_get_bool(r);
    f->exit_status = (int32_t)codec_get_i64(r);
    f->version = codec_get_u32(r);
    f->is_fresh_copy = codec_get_bool(r);
    f->has_old = codec_get_bool(r);
    f->misses_wal = codec_get_bool(r);
    f->clone_done_bytes = codec_get_u64(r);
    f->clone_total_bytes = codec_get_u64(r);
    f->clone_rate = codec_get_u64(r);
    if (codec_has_more(r)) {
        f->replay = codec_get_enum(r, PG_REPLAY_UNCLEAR, PG_REPLAY_UNCLEAR);
        f->lacks_snapshot = codec_get_bool(r);
        f->has_only_member_slots = codec_get_bool(r);
    }
    if (codec_has_more(r)) {
        f->unarchived.lsn = codec_get_u64(r);
        f->unarchived.timeline = codec_get_u32(r);
    }
    if (codec_has_more(r)) {
        get_settings(r, &f->settings);
    }
    if (codec_has_more(r)) {
        f->rejects_clients = codec_get_bool(r);
    }
    f->slots_sum = codec_has_more(r) ? codec_get_u32(r) : 0;
    f->prepares_gateways = codec_has_more(r) && codec_get_bool(r);
    if (codec_has_more(r)) {
        f->diverged.n_cases = codec_get_u32(r);
        f->diverged.n_unsaved = codec_get_u32(r);
        f->diverged.n_commits = codec_get_u64(r);
    }
    if (codec_has_more(r)) {
        get_words(r, f->logical_slots, sizeof f->logical_slots);
    }
    if (codec_has_more(r)) {
        f->has_unlogged_rows = codec_get_bool(r);
        f->lost_slots.n = codec_get_u32(r);
        get_words(r, f->lost_slots.names, sizeof f->lost_slots.names);
    }
    next_level_get(r);
    outer->failed = outer->failed || r->failed;
}

static void
put_status(struct codec_writer *w, const struct status *s)
{
    codec_put_u64(w, s->cluster_id);
    codec_put_u64(w, s->era);
    codec_put_u64(w, s->id);
    codec_put_u64(w, s->nonce);
    codec_put_u64(w, s->uptime_ms);
    codec_put_text(w, s->name);
    codec_put_u64(w, s->generation);
    codec_put_u64(w, s->members_generation);
    codec_put_u64(w, s->reign);
    codec_put_u64(w, s->holder);
    codec_put_u64(w, s->lapsed_reign);
    codec_put_i64(w, s->lease_left_ms);
    codec_put_u64(w, s->frozen_reign);
    codec_put_u64(w, s->frozen_epoch);
    codec_put_u64(w, s->raft_term);
    codec_put_u64(w, s->raft_leader);
    codec_put_u64(w, s->raft_applied);
    codec_put_u8(w, s->raft_role);
    codec_put_u64(w, s->freeze_reign);
    codec_put_u64(w, s->fetch_member);
    codec_put_u64(w, s->fetch_from);
    codec_put_u64(w, s->fetch_lsn);
    codec_put_u64(w, s->declared);
    codec_put_bool(w, s->is_nofailover);
    codec_put_bool(w, s->is_nosync);
    codec_put_bool(w, s->is_noloadbalance);
    codec_put_u16(w, s->priority);
    codec_put_u8(w, s->sync);
    codec_put_u8(w, s->n_sync);
    codec_put_bool(w, s->is_closed);
    codec_put_bool(w, s->is_leaving);
    codec_put_u8(w, s->health);
    codec_put_u16(w, s->n_stuck);
    codec_put_u32(w, s->commit_us);
    codec_put_u64(w, s->disk_free);
    codec_put_u16(w, s->rule);
    codec_put_text(w, s->why);
    put_facts(w, &s->pg);
    codec_put_text(w, s->version);
    codec_put_u8(w, s->level_lowest);
    codec_put_u8(w, s->level_highest);
    codec_put_u8(w, s->level);
    codec_put_bool(w, s->is_quiet);
    codec_put_u64(w, s->vacated_lsn);
    codec_put_bool(w, s->is_state_disk_low);
    codec_put_bool(w, s->is_clonefrom);
    codec_put_bool(w, s->is_cascaded);
    codec_put_u32(w, s->delay_ms);
    codec_put_u64(w, s->upstream_id);
    codec_put_u8(w, s->depth);
    codec_put_u64(w, s->readers_lsn);
    codec_put_bool(w, s->expects_lapse);
    message_mile_put_status(w, s);
}

static void
get_status(struct codec_reader *r, struct status *s)
{
    s->cluster_id = codec_get_u64(r);
    s->era = codec_get_u64(r);
    s->id = codec_get_u64(r);
    s->nonce = codec_get_u64(r);
    s->uptime_ms = codec_get_u64(r);
    codec_get_text(r, s->name, sizeof s->name);
    s->generation = codec_get_u64(r);
    s->members_generation = codec_get_u64(r);
    s->reign = codec_get_u64(r);
    s->holder = codec_get_u64(r);
    s->lapsed_reign = codec_get_u64(r);
    s->lease_left_ms = (int32_t)codec_get_i64(r);
    s->frozen_reign = codec_get_u64(r);
    s->frozen_epoch = codec_get_u64(r);
    s->raft_term = codec_get_u64(r);
    s->raft_leader = codec_get_u64(r);
    s->raft_applied = codec_get_u64(r);
    s->raft_role = codec_get_enum(r, RAFT_ROLE_UNCLEAR, RAFT_ROLE_UNCLEAR);
    s->freeze_reign = codec_get_u64(r);
    s->fetch_member = codec_get_u64(r);
    s->fetch_from = codec_get_u64(r);
    s->fetch_lsn = codec_get_u64(r);
    s->declared = codec_get_u64(r);
    s->is_nofailover = codec_get_bool(r);
    s->is_nosync = codec_get_bool(r);
    s->is_noloadbalance = codec_get_bool(r);
    s->priority = codec_get_u16(r);
    s->sync = codec_get_enum(r, SYNC_PHASE_UNCLEAR, SYNC_PHASE_UNCLEAR);
    s->n_sync = codec_get_u8(r);
    s->is_closed = codec_get_bool(r);
    s->is_leaving = codec_get_bool(r);
    s->health = codec_get_enum(r, HEALTH_UNCLEAR, HEALTH_UNCLEAR);
    s->n_stuck = codec_get_u16(r);
    s->commit_us = codec_get_u32(r);
    s->disk_free = codec_get_u64(r);
    s->rule = codec_get_u16(r);
    get_words(r, s->why, sizeof s->why);
    get_facts(r, &s->pg);
    get_words(r, s->version, sizeof s->version);
    s->level_lowest = codec_get_u8(r);
    s->level_highest = codec_get_u8(r);
    s->level = codec_get_u8(r);
    s->is_quiet = codec_has_more(r) && codec_get_bool(r);
    s->vacated_lsn = codec_has_more(r) ? codec_get_u64(r) : 0;
    s->is_state_disk_low = codec_has_more(r) && codec_get_bool(r);
    s->is_clonefrom = codec_has_more(r) && codec_get_bool(r);
    s->is_cascaded = codec_has_more(r) && codec_get_bool(r);
    s->delay_ms = codec_has_more(r) ? codec_get_u32(r) : 0;
    if (codec_has_more(r)) {
        s->upstream_id = codec_get_u64(r);
        s->depth = codec_get_u8(r);
        s->readers_lsn = codec_get_u64(r);
    }
    s->expects_lapse = codec_has_more(r) && codec_get_bool(r);
    if (codec_has_more(r)) {
        message_mile_get_status(r, s);
    }
}

static void
put_probe_answer(struct codec_writer *w, const struct probe_answer *a)
{
    codec_put_u64(w, a->asked);
    codec_put_u64(w, a->cluster_id);
    codec_put_u64(w, a->nonce);
    codec_put_u64(w, a->digest);
    codec_put_bool(w, a->is_empty);
    codec_put_bool(w, a->is_bootstrapped);
    codec_put_u64(w, a->founded);
    codec_put_u64(w, a->era);
    codec_put_u64(w, a->members_generation);
    codec_put_u64(w, a->your_id);
    codec_put_u64(w, a->your_nonce);
    codec_put_bool(w, a->is_server);
    codec_put_text(w, a->version);
    codec_put_u8(w, a->level);
}

size_t
agent_message_encode(const struct message *m, void *out, size_t size)
{
    struct codec_writer w;

    codec_writer_init(&w, out, size);
    switch ((enum message_type)m->type) {
    case MESSAGE_STATUS:
        put_status(&w, &m->status);
        break;
    case MESSAGE_PROBE:
        codec_put_u64(&w, m->probe.id);
        codec_put_u64(&w, m->probe.nonce);
        codec_put_u64(&w, m->probe.digest);
        codec_put_text(&w, m->probe.name);
        codec_put_text(&w, m->probe.version);
        codec_put_u8(&w, m->probe.level_highest);
        break;
    case MESSAGE_PROBE_ANSWER:
        put_probe_answer(&w, &m->probe_answer);
        break;
    case MESSAGE_LEASE_REQUEST:
        codec_put_u64(&w, m->lease_request.reign);
        codec_put_u64(&w, m->lease_request.holder);
        codec_put_u64(&w, m->lease_request.seq);
        codec_put_u64(&w, m->lease_request.members_generation);
        codec_put_u32(&w, m->lease_request.lease_ms);
        codec_put_u8(&w, m->lease_request.level);
        codec_put_bytes(&w, &m->lease_request.seal, sizeof m->lease_request.seal);
        break;
    case MESSAGE_LEASE_GRANT:
        codec_put_u64(&w, m->lease_grant.reign);
        codec_put_u64(&w, m->lease_grant.holder);
        codec_put_u64(&w, m->lease_grant.grantor);
        codec_put_u64(&w, m->lease_grant.seq);
        codec_put_u8(&w, m->lease_grant.level);
        break;
    case MESSAGE_RELEASE:
        codec_put_u64(&w, m->release.reign);
        codec_put_u64(&w, m->release.holder);
        codec_put_u64(&w, m->release.seq);
        codec_put_u8(&w, m->release.level);
        break;
    case MESSAGE_MILE_ASK:
    case MESSAGE_MILE_PIECE:
        message_mile_put(&w, m);
        break;
    case MESSAGE_TYPE_COUNT: /* the made-up kind of the next level */
        if (!next_level_is_spoken()) {
            return 0;
        }
        break;
    case MESSAGE_UNKNOWN:
    default:
        return 0;
    }
    next_level_put(&w);
    return w.failed ? 0 : w.len;
}

static void
get_probe_answer(struct codec_reader *r, struct probe_answer *a)
{
    a->asked = codec_get_u64(r);
    a->cluster_id = codec_get_u64(r);
    a->nonce = codec_get_u64(r);
    a->digest = codec_get_u64(r);
    a->is_empty = codec_get_bool(r);
    a->is_bootstrapped = codec_get_bool(r);
    a->founded = codec_get_u64(r);
    a->era = codec_get_u64(r);
    a->members_generation = codec_get_u64(r);
    a->your_id = codec_get_u64(r);
    a->your_nonce = codec_get_u64(r);
    a->is_server = codec_get_bool(r);
    get_words(r, a->version, sizeof a->version);
    a->level = codec_get_u8(r);
}

int
agent_message_decode(struct message *m, uint8_t type, const void *bytes, size_t len)
{
    struct codec_reader r;

    memset(m, 0, sizeof *m);
    m->type = type;
    codec_reader_init(&r, bytes, len);
    switch ((enum message_type)type) {
    case MESSAGE_STATUS:
        get_status(&r, &m->status);
        break;
    case MESSAGE_PROBE:
        m->probe.id = codec_get_u64(&r);
        m->probe.nonce = codec_get_u64(&r);
        m->probe.digest = codec_get_u64(&r);
        codec_get_text(&r, m->probe.name, sizeof m->probe.name);
        get_words(&r, m->probe.version, sizeof m->probe.version);
        m->probe.level_highest = codec_get_u8(&r);
        break;
    case MESSAGE_PROBE_ANSWER:
        get_probe_answer(&r, &m->probe_answer);
        break;
    case MESSAGE_LEASE_REQUEST:
        m->lease_request.reign = codec_get_u64(&r);
        m->lease_request.holder = codec_get_u64(&r);
        m->lease_request.seq = codec_get_u64(&r);
        m->lease_request.members_generation = codec_get_u64(&r);
        m->lease_request.lease_ms = codec_get_u32(&r);
        m->lease_request.level = codec_get_u8(&r);
        if (codec_has_more(&r)) {
            codec_get_bytes(&r, &m->lease_request.seal, sizeof m->lease_request.seal);
        }
        break;
    case MESSAGE_LEASE_GRANT:
        m->lease_grant.reign = codec_get_u64(&r);
        m->lease_grant.holder = codec_get_u64(&r);
        m->lease_grant.grantor = codec_get_u64(&r);
        m->lease_grant.seq = codec_get_u64(&r);
        m->lease_grant.level = codec_get_u8(&r);
        break;
    case MESSAGE_RELEASE:
        m->release.reign = codec_get_u64(&r);
        m->release.holder = codec_get_u64(&r);
        m->release.seq = codec_get_u64(&r);
        m->release.level = codec_get_u8(&r);
        break;
    case MESSAGE_MILE_ASK:
    case MESSAGE_MILE_PIECE:
        message_mile_get(&r, m);
        break;
    case MESSAGE_TYPE_COUNT:
        if (next_level_is_spoken()) {
            break;
        }
        m->type = MESSAGE_UNKNOWN;
        return HA_OK;
    case MESSAGE_UNKNOWN:
    default:
        m->type = MESSAGE_UNKNOWN;
        return HA_OK;
    }
    next_level_get(&r);
    return r.failed ? HA_ECORRUPT : HA_OK;
}

uint64_t
agent_message_sender_id(const struct message *message)
{
    switch (message->type) {
    case MESSAGE_STATUS:
        return message->status.id;
    case MESSAGE_PROBE:
        return message->probe.id;
    case MESSAGE_LEASE_REQUEST:
        return message->lease_request.holder;
    case MESSAGE_LEASE_GRANT:
        return message->lease_grant.grantor;
    case MESSAGE_RELEASE:
        return message->release.holder;
    case MESSAGE_MILE_ASK:
        return message->mile_ask.asker;
    case MESSAGE_MILE_PIECE:
        return message->mile_piece.source;
    default:
        return 0;
    }
}
