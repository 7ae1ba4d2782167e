#include "store/commands/snapshot.h"

#include <string.h>

#include "base/codec_field.h"
#include "base/crc32c.h"
#include "base/level.h"
#include "store/state/declaration_codec.h"
#include "store/state/defaults.h"
#include "store/state/pins.h"
#include "store/state/upgrade.h"

#define SNAPSHOT_MAGIC 0x3150414e53574148ULL /* "HAWSNAP1" */

static void
member_fields(struct codec io, struct member *m)
{
    int64_t result = m->last_result;

    codec_u64(io, &m->id);
    codec_u64(io, &m->nonce);
    codec_u64(io, &m->joined);
    codec_u64(io, &m->left);
    codec_u64(io, &m->declared);
    codec_u64(io, &m->last_counter);
    codec_i64(io, &result);
    if (codec_check(io, result >= INT32_MIN && result <= INT32_MAX) && io.from != NULL) {
        m->last_result = (int32_t)result;
    }
    codec_u64(io, &m->rebuild);
    codec_u8(io, &m->rebuild_rung);
    codec_u8(io, &m->kind);
    codec_u8(io, &m->level);
    codec_text(io, m->address, sizeof m->address);
    codec_text(io, m->name, sizeof m->name);
}

static void
row_fields(struct codec io, struct reign_row *row)
{
    codec_u64(io, &row->reign);
    codec_u64(io, &row->holder);
    codec_text(io, row->holder_address, sizeof row->holder_address);
    codec_u64(io, &row->wall_ms);
    codec_u64(io, &row->fork_lsn);
    codec_u64(io, &row->lineage);
    codec_u32(io, &row->timeline);
    codec_text(io, row->why, sizeof row->why);
}

static void
scalar_fields(struct codec io, struct state *s)
{
    codec_u64(io, &s->cluster_id);
    codec_u64(io, &s->sysid);
    codec_u64(io, &s->era);
    codec_u8(io, &s->level);
    codec_u8(io, &s->level_wish);
    declaration_fields(io, &s->declaration);
    codec_u64(io, &s->generation);
    codec_text(io, s->declared_by, sizeof s->declared_by);
    codec_u64(io, &s->acted_generation);
    codec_u64(io, &s->job_declared);
    codec_u64(io, &s->members_generation);
    codec_u64(io, &s->settled_generation);
    codec_u64(io, &s->reign);
    codec_u64(io, &s->holder);
    codec_bool(io, &s->is_vacant);
    codec_bool(io, &s->is_opened);
    codec_u64(io, &s->handover);
    codec_u64(io, &s->final_lsn);
    codec_bool(io, &s->is_paused);
    codec_u64(io, &s->sync_set);
    codec_u8(io, &s->sync_count);
    codec_u8(io, &s->sync_lost);
    codec_u64(io, &s->sync_epoch);
    codec_u64(io, &s->opened_reign);
    codec_u32(io, &s->timeline);
    codec_u64(io, &s->fork_lsn);
    codec_u64(io, &s->lineage);
}

/* A u32 length, which is 0 where there is no document or it is left out. */
static void
put_document(struct codec_writer *w, const struct document_store *document)
{
    const size_t begin = w->len;
    struct codec_writer length;

    codec_put_u32(w, 0);
    if (document != NULL && document->current.version != 0 && !w->failed) {
        document_store_put(w, document);
        codec_writer_init(&length, w->base + begin, 4);
        codec_put_u32(&length, (uint32_t)(w->len - begin - 4));
    }
}

/* Level 4: the entries that only a large cluster uses, and who turns. */
static void
more_member_fields(struct codec io, struct state *s)
{
    codec_u8(io, &s->n_more_slots);
    for (size_t i = 0; codec_check(io, state_slots(s) <= HA_MEMBER_SLOTS) && i < state_slots(s);
         i++) {
        if (i >= HA_FIRST_SLOTS) {
            member_fields(io, &s->members[i]);
            codec_bytes(io, s->members[i].key.bytes, HA_KEY_BYTES);
        }
        codec_bool(io, &s->members[i].is_turning);
    }
}

static void
upgrade_fields(struct codec io, struct upgrade_record *record)
{
    codec_u64(io, &record->number);
    codec_u64(io, &record->reign);
    codec_u64(io, &record->sysid);
    upgrade_plan_fields(io, &record->plan);
    codec_u8(io, &record->phase);
    codec_text(io, record->why, sizeof record->why);
    codec_u64(io, &record->done_number);
    codec_u64(io, &record->old_sysid);
    codec_bool(io, &record->keeps_old);
    codec_bool(io, &record->needs_tending);
}

static void
position_fields(struct codec io, struct position *p)
{
    codec_u64(io, &p->written_lsn);
    codec_u64(io, &p->required_lsn);
    codec_u64(io, &p->generation);
    codec_u64(io, &p->appointed_lsn);
}

static void
figure_fields(struct codec io, struct loss_figure *figure)
{
    codec_u64(io, &figure->bytes);
    codec_bool(io, &figure->is_set);
}

static void
limits_fields(struct codec io, struct loss_limits *limits)
{
    codec_u64(io, &limits->max_lag);
    codec_bool(io, &limits->needs_person);
    codec_bool(io, &limits->needs_force);
}

static void
consent_fields(struct codec io, struct state *s)
{
    struct consent_record *r = &s->consent;

    codec_u8(io, &r->given.source);
    (void)codec_check(io, r->given.source < CONSENT_SOURCE_COUNT);
    codec_text(io, r->given.who, sizeof r->given.who);
    codec_text(io, r->given.member, sizeof r->given.member);
    figure_fields(io, &r->given.up_to);
    figure_fields(io, &r->shown);
    codec_u64(io, &r->changes);
    limits_fields(io, &r->limits);
    limits_fields(io, &r->earlier);
    codec_u64(io, &r->since_lsn);
    codec_text(io, r->deployed_primary, sizeof r->deployed_primary);
    codec_text(io, r->restarted_primary, sizeof r->restarted_primary);
    codec_text(io, r->used_by, sizeof r->used_by);
    for (size_t i = 0; i < s->n_history; i++) {
        codec_u8(io, &s->history[i].consent);
        codec_u64(io, &s->history[i].lost_bytes);
    }
}

static void
environment_fields(struct codec io, struct state *s)
{
    for (size_t i = 0; i < state_slots(s) && i < HA_MEMBER_SLOTS; i++) {
        pins_fields(io, &s->members[i].settings);
        codec_u8(io, &s->members[i].unset);
        (void)codec_check(io, s->members[i].unset <= PINS_ALL);
    }
    for (size_t i = 0; i < HA_GIVEN_UP_MAX; i++) {
        pins_fields(io, &s->given_up[i]);
    }
}

static void
defaults_fields(struct codec io, struct state *s)
{
    codec_u8(io, &s->by_default);
    (void)codec_check(io, (s->by_default & ~PINS_BY_MEMBERS) == 0);
    for (size_t i = 0; i < state_slots(s) && i < HA_MEMBER_SLOTS; i++) {
        codec_bool(io, &s->members[i].is_nosync);
    }
}

/* What later levels brought, in their order. */
static void
later_level_fields(struct codec io,
                   struct state *s,
                   const struct document_store *document,
                   struct codec_reader *unread)
{
    if (s->level >= LEVEL_VERIFIED) {
        for (size_t i = 0; i < HA_FIRST_SLOTS; i++) {
            codec_bytes(io, s->members[i].key.bytes, HA_KEY_BYTES);
        }
        for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
            codec_text(io, s->expelled[i], sizeof s->expelled[i]);
        }
    }
    if (s->level >= LEVEL_DOCUMENT) {
        pins_fields(io, &s->pins);
        pins_fields(io, &s->deployed);
        codec_u64(io, &s->document_version);
        if (io.from != NULL) {
            *unread = codec_get_span(io.from, codec_get_u32(io.from));
        } else {
            put_document(io.to, document);
        }
    }
    if (s->level >= LEVEL_LIFE) {
        codec_u64(io, &s->site.follows_from);
        codec_u64(io, &s->site.changes);
        codec_u64(io, &s->site.last_lsn);
        codec_bool(io, &s->site.is_forced);
        upgrade_fields(io, &s->upgrade);
        more_member_fields(io, s);
    }
    for (size_t i = 0; s->level >= LEVEL_MILE && i < s->n_history; i++) {
        codec_u64(io, &s->history[i].mile.end_lsn);
        codec_u64(io, &s->history[i].mile.carried_bytes);
    }
    if (s->level >= LEVEL_POSITION) {
        position_fields(io, &s->position);
        codec_u64(io, &s->job_listed);
        codec_bool(io, &s->is_listed);
    }
    if (s->level >= LEVEL_CONSENT) {
        consent_fields(io, s);
    }
    if (s->level >= LEVEL_ORIGIN) {
        codec_u8(io, &s->came_from);
        (void)codec_check(io, s->came_from <= LEVEL_ORIGIN && s->came_from < s->level);
        codec_bool(io, &s->is_never_alone);
    }
    if (s->level >= LEVEL_ENVIRONMENT) {
        environment_fields(io, s);
    }
    if (s->level >= LEVEL_CONFIRMED) {
        codec_u64(io, &s->position.confirmed_lsn);
        codec_bool(io, &s->position.has_writer_lost_wal);
    }
    if (s->level >= LEVEL_SUSPENSION) {
        codec_bool(io, &s->is_sync_suspended);
        codec_bool(io, &s->upgrade.plan.allows_one_copy);
    }
    if (s->level >= LEVEL_PENDING) {
        codec_bool(io, &s->consent.is_pending);
    }
    if (s->level >= LEVEL_SYNC_FLOOR) {
        codec_u8(io, &s->sync_floor);
    }
    if (s->level >= LEVEL_DEFAULTS) {
        defaults_fields(io, s);
    }
}

/* A writer gets `document`; a reader leaves its bytes in *unread. */
static void
state_fields(struct codec io,
             struct state *s,
             const struct document_store *document,
             struct codec_reader *unread)
{
    scalar_fields(io, s);
    for (size_t i = 0; i < HA_FIRST_SLOTS; i++) {
        member_fields(io, &s->members[i]);
    }
    codec_u32(io, &s->n_history);
    if (!codec_check(io, s->n_history <= HA_HISTORY_MAX)) {
        return;
    }
    for (size_t i = 0; i < s->n_history; i++) {
        row_fields(io, &s->history[i]);
    }
    later_level_fields(io, s, document, unread);
#ifdef HA_TEST_NEXT_LEVEL
    if (s->level > LEVEL_CURRENT) {
        codec_u64(io, &s->next_said);
        codec_u64(io, &s->next_count);
    }
#endif
}

size_t
snapshot_encode(const struct state *state, void *out, size_t size)
{
    return snapshot_encode_whole(state, NULL, out, size);
}

size_t
snapshot_encode_whole(const struct state *state,
                      const struct document_store *document,
                      void *out,
                      size_t size)
{
    struct codec_writer w;

    codec_writer_init(&w, out, size);
    codec_put_u64(&w, SNAPSHOT_MAGIC);
    codec_put_u32(&w, state_level(state));
    state_fields((struct codec){.to = &w}, CODEC_WRITTEN(state), document, NULL);
    while (!w.failed && w.len % 8 != 4) { /* so that with its CRC it is a multiple of 8 */
        codec_put_u8(&w, 0);
    }
    if (!w.failed) {
        codec_put_u32(&w, crc32c(0, out, w.len));
    }
    ENSURE(w.failed || w.len % 8 == 0, "libraft 0.15 corrupts any other length");
    return w.failed ? 0 : w.len;
}

static bool
crc_is_good(const uint8_t *bytes, size_t len)
{
    struct codec_reader r;

    if (len < 16 || len % 8 != 0) {
        return false;
    }
    codec_reader_init(&r, bytes + len - 4, 4);
    return codec_get_u32(&r) == crc32c(0, bytes, len - 4);
}

/* Leaves the bytes of the document unread in *document. */
static int
decode_state(struct state *state, struct codec_reader *document, const void *bytes, size_t len)
{
    struct state s;
    struct codec_reader r;
    uint32_t level;

    if (!crc_is_good(bytes, len)) {
        return HA_ECORRUPT;
    }
    state_init(&s);
    codec_reader_init(&r, bytes, len - 4);
    if (codec_get_u64(&r) != SNAPSHOT_MAGIC) {
        return HA_ECORRUPT;
    }
    level = codec_get_u32(&r);
    if (level > UINT8_MAX || !level_is_spoken((uint8_t)level)) {
        return HA_EVERSION;
    }
    state_fields((struct codec){.from = &r}, &s, NULL, document);
    if (level != state_level(&s) || r.left >= 8) {
        return HA_ECORRUPT;
    }
    while (!r.failed && r.left > 0) { /* what is left may only be padding */
        r.failed = codec_get_u8(&r) != 0;
    }
    if (r.failed) {
        return HA_ECORRUPT;
    }
    *state = s;
    return HA_OK;
}

int
snapshot_decode(struct state *state, const void *bytes, size_t len)
{
    struct codec_reader document;

    return decode_state(state, &document, bytes, len);
}

int
snapshot_decode_whole(struct state *state,
                      struct document_store *document,
                      const void *bytes,
                      size_t len)
{
    struct codec_reader part = {0};
    struct state s;
    const int rc = decode_state(&s, &part, bytes, len);

    if (rc != HA_OK) {
        return rc;
    }
    if (s.document_version == 0 ? part.left != 0
                                : document_store_get(part, NULL) != s.document_version) {
        return HA_ECORRUPT;
    }
    if (document != NULL && document_store_get(part, document) == 0) {
        document->current.version = 0;
        document->current.len = 0;
        document->history_len = 0;
    }
    *state = s;
    return HA_OK;
}

uint8_t
snapshot_level(const void *bytes, size_t len)
{
    struct codec_reader r;
    uint32_t level;

    codec_reader_init(&r, bytes, len);
    (void)codec_get_u64(&r);
    level = codec_get_u32(&r);
    return level > UINT8_MAX ? UINT8_MAX : (uint8_t)level;
}
