#include "store/commands/snapshot.h"

#include <string.h>

#include "base/codec.h"
#include "base/crc32c.h"
#include "base/level.h"
#include "store/commands/declaration_codec.h"
#include "store/commands/upgrade.h"
#include "store/state/pins.h"
#include "store/state/position.h"

#define SNAPSHOT_MAGIC 0x3150414e53574148ULL /* "HAWSNAP1" */

static void
put_member(struct codec_writer *w, const struct member *m)
{
    codec_put_u64(w, m->id);
    codec_put_u64(w, m->nonce);
    codec_put_u64(w, m->joined);
    codec_put_u64(w, m->left);
    codec_put_u64(w, m->declared);
    codec_put_u64(w, m->last_counter);
    codec_put_i64(w, m->last_result);
    codec_put_u64(w, m->rebuild);
    codec_put_u8(w, m->rebuild_rung);
    codec_put_u8(w, m->kind);
    codec_put_u8(w, m->level);
    codec_put_text(w, m->address);
    codec_put_text(w, m->name);
}

static void
get_member(struct codec_reader *r, struct member *m)
{
    int64_t result;

    m->id = codec_get_u64(r);
    m->nonce = codec_get_u64(r);
    m->joined = codec_get_u64(r);
    m->left = codec_get_u64(r);
    m->declared = codec_get_u64(r);
    m->last_counter = codec_get_u64(r);
    result = codec_get_i64(r);
    if (result < INT32_MIN || result > INT32_MAX) {
        r->failed = true;
        result = 0;
    }
    m->last_result = (int32_t)result;
    m->rebuild = codec_get_u64(r);
    m->rebuild_rung = codec_get_u8(r);
    m->kind = codec_get_u8(r);
    m->level = codec_get_u8(r);
    codec_get_text(r, m->address, sizeof m->address);
    codec_get_text(r, m->name, sizeof m->name);
}

static void
put_row(struct codec_writer *w, const struct reign_row *row)
{
    codec_put_u64(w, row->reign);
    codec_put_u64(w, row->holder);
    codec_put_text(w, row->holder_address);
    codec_put_u64(w, row->wall_ms);
    codec_put_u64(w, row->fork_lsn);
    codec_put_u64(w, row->lineage);
    codec_put_u32(w, row->timeline);
    codec_put_text(w, row->why);
}

static void
get_row(struct codec_reader *r, struct reign_row *row)
{
    row->reign = codec_get_u64(r);
    row->holder = codec_get_u64(r);
    codec_get_text(r, row->holder_address, sizeof row->holder_address);
    row->wall_ms = codec_get_u64(r);
    row->fork_lsn = codec_get_u64(r);
    row->lineage = codec_get_u64(r);
    row->timeline = codec_get_u32(r);
    codec_get_text(r, row->why, sizeof row->why);
}

static void
put_scalars(struct codec_writer *w, const struct state *s)
{
    codec_put_u64(w, s->cluster_id);
    codec_put_u64(w, s->sysid);
    codec_put_u64(w, s->era);
    codec_put_u8(w, s->level);
    codec_put_u8(w, s->level_wish);
    declaration_put(w, &s->declaration);
    codec_put_u64(w, s->generation);
    codec_put_text(w, s->declared_by);
    codec_put_u64(w, s->acted_generation);
    codec_put_u64(w, s->job_declared);
    codec_put_u64(w, s->members_generation);
    codec_put_u64(w, s->settled_generation);
    codec_put_u64(w, s->reign);
    codec_put_u64(w, s->holder);
    codec_put_bool(w, s->is_vacant);
    codec_put_bool(w, s->is_opened);
    codec_put_u64(w, s->handover);
    codec_put_u64(w, s->final_lsn);
    codec_put_bool(w, s->is_paused);
    codec_put_u64(w, s->sync_set);
    codec_put_u8(w, s->sync_count);
    codec_put_u8(w, s->sync_lost);
    codec_put_u64(w, s->sync_epoch);
    codec_put_u64(w, s->opened_reign);
    codec_put_u32(w, s->timeline);
    codec_put_u64(w, s->fork_lsn);
    codec_put_u64(w, s->lineage);
}

static void
get_scalars(struct codec_reader *r, struct state *s)
{
    s->cluster_id = codec_get_u64(r);
    s->sysid = codec_get_u64(r);
    s->era = codec_get_u64(r);
    s->level = codec_get_u8(r);
    s->level_wish = codec_get_u8(r);
    declaration_get(r, &s->declaration);
    s->generation = codec_get_u64(r);
    codec_get_text(r, s->declared_by, sizeof s->declared_by);
    s->acted_generation = codec_get_u64(r);
    s->job_declared = codec_get_u64(r);
    s->members_generation = codec_get_u64(r);
    s->settled_generation = codec_get_u64(r);
    s->reign = codec_get_u64(r);
    s->holder = codec_get_u64(r);
    s->is_vacant = codec_get_bool(r);
    s->is_opened = codec_get_bool(r);
    s->handover = codec_get_u64(r);
    s->final_lsn = codec_get_u64(r);
    s->is_paused = codec_get_bool(r);
    s->sync_set = codec_get_u64(r);
    s->sync_count = codec_get_u8(r);
    s->sync_lost = codec_get_u8(r);
    s->sync_epoch = codec_get_u64(r);
    s->opened_reign = codec_get_u64(r);
    s->timeline = codec_get_u32(r);
    s->fork_lsn = codec_get_u64(r);
    s->lineage = codec_get_u64(r);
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
put_more_members(struct codec_writer *w, const struct state *s)
{
    codec_put_u8(w, s->n_more_slots);
    for (size_t i = 0; i < state_slots(s); i++) {
        if (i >= HA_FIRST_SLOTS) {
            put_member(w, &s->members[i]);
            codec_put_bytes(w, s->members[i].key.bytes, HA_KEY_BYTES);
        }
        codec_put_bool(w, s->members[i].is_turning);
    }
}

static void
get_more_members(struct codec_reader *r, struct state *s)
{
    s->n_more_slots = codec_get_u8(r);
    r->failed = r->failed || state_slots(s) > HA_MEMBER_SLOTS;
    for (size_t i = 0; !r->failed && i < state_slots(s); i++) {
        if (i >= HA_FIRST_SLOTS) {
            get_member(r, &s->members[i]);
            codec_get_bytes(r, s->members[i].key.bytes, HA_KEY_BYTES);
        }
        s->members[i].is_turning = codec_get_bool(r);
    }
}

/* What later levels brought, in their order. */
static void
put_later_levels(struct codec_writer *w,
                 const struct state *s,
                 const struct document_store *document)
{
    if (s->level >= LEVEL_VERIFIED) {
        for (size_t i = 0; i < HA_FIRST_SLOTS; i++) {
            codec_put_bytes(w, s->members[i].key.bytes, HA_KEY_BYTES);
        }
        for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
            codec_put_text(w, s->expelled[i]);
        }
    }
    if (s->level >= LEVEL_DOCUMENT) {
        pins_put(w, &s->pins);
        pins_put(w, &s->deployed);
        codec_put_u64(w, s->document_version);
        put_document(w, document);
    }
    if (s->level >= LEVEL_LIFE) {
        codec_put_u64(w, s->site.follows_from);
        codec_put_u64(w, s->site.changes);
        codec_put_u64(w, s->site.last_lsn);
        codec_put_bool(w, s->site.is_forced);
        upgrade_put_record(w, &s->upgrade);
        put_more_members(w, s);
    }
    for (size_t i = 0; s->level >= LEVEL_MILE && i < s->n_history; i++) {
        codec_put_u64(w, s->history[i].mile.end_lsn);
        codec_put_u64(w, s->history[i].mile.carried_bytes);
    }
    if (s->level >= LEVEL_POSITION) {
        position_put(w, &s->position);
    }
#ifdef HA_TEST_NEXT_LEVEL
    if (s->level > LEVEL_CURRENT) {
        codec_put_u64(w, s->next_said);
        codec_put_u64(w, s->next_count);
    }
#endif
}

static void
get_later_levels(struct codec_reader *r, struct state *s, struct codec_reader *document)
{
    if (s->level >= LEVEL_VERIFIED) {
        for (size_t i = 0; i < HA_FIRST_SLOTS; i++) {
            codec_get_bytes(r, s->members[i].key.bytes, HA_KEY_BYTES);
        }
        for (size_t i = 0; i < HA_EXPELLED_MAX; i++) {
            codec_get_text(r, s->expelled[i], HA_ADDRESS_MAX);
        }
    }
    if (s->level >= LEVEL_DOCUMENT) {
        pins_get(r, &s->pins);
        pins_get(r, &s->deployed);
        s->document_version = codec_get_u64(r);
        *document = codec_get_span(r, codec_get_u32(r));
    }
    if (s->level >= LEVEL_LIFE) {
        s->site.follows_from = codec_get_u64(r);
        s->site.changes = codec_get_u64(r);
        s->site.last_lsn = codec_get_u64(r);
        s->site.is_forced = codec_get_bool(r);
        upgrade_get_record(r, &s->upgrade);
        get_more_members(r, s);
    }
    for (size_t i = 0; s->level >= LEVEL_MILE && i < s->n_history; i++) {
        s->history[i].mile.end_lsn = codec_get_u64(r);
        s->history[i].mile.carried_bytes = codec_get_u64(r);
    }
    if (s->level >= LEVEL_POSITION) {
        position_get(r, &s->position);
    }
#ifdef HA_TEST_NEXT_LEVEL
    if (s->level > LEVEL_CURRENT) {
        s->next_said = codec_get_u64(r);
        s->next_count = codec_get_u64(r);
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
    put_scalars(&w, state);
    for (size_t i = 0; i < HA_FIRST_SLOTS; i++) {
        put_member(&w, &state->members[i]);
    }
    codec_put_u32(&w, state->n_history);
    for (size_t i = 0; i < state->n_history; i++) {
        put_row(&w, &state->history[i]);
    }
    put_later_levels(&w, state, document);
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
    get_scalars(&r, &s);
    if (level != state_level(&s)) {
        return HA_ECORRUPT;
    }
    for (size_t i = 0; i < HA_FIRST_SLOTS; i++) {
        get_member(&r, &s.members[i]);
    }
    s.n_history = codec_get_u32(&r);
    if (s.n_history > HA_HISTORY_MAX) {
        return HA_ECORRUPT;
    }
    for (size_t i = 0; i < s.n_history; i++) {
        get_row(&r, &s.history[i]);
    }
    get_later_levels(&r, &s, document);
    if (r.left >= 8) {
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
        memset(document, 0, sizeof *document);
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
