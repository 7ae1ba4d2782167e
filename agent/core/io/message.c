#include "agent/core/io/message.h"

#include <string.h>

#include "agent/core/io/mile_facts.h"
#include "base/codec.h"
#include "base/next_level.h"
#include "base/raft_role.h"

/* ---- the fields of each message, in the order of the bytes ---- */

enum field_type {
    TYPE_END,
    TYPE_MAY_END,
    TYPE_BOOL,
    TYPE_U8,
    TYPE_U16,
    TYPE_U32,
    TYPE_U64,
    TYPE_I32, /* takes eight bytes */
    TYPE_TEXT,
    TYPE_SEAL,
    TYPE_FACTS,
};

struct field {
    size_t offset; /* in struct message */
    size_t size;
    enum field_type type;
    bool is_words;
    bool is_enum;
    uint8_t unclear;
};

/* clang-format off */
#define MEMBER(name) (((struct message *)NULL)->name)
/* A member of any other type does not compile. */
#define TYPE_OF(name) _Generic(MEMBER(name), \
    bool: TYPE_BOOL, uint8_t: TYPE_U8, uint16_t: TYPE_U16, uint32_t: TYPE_U32, uint64_t: TYPE_U64, \
    int32_t: TYPE_I32, char *: TYPE_TEXT, struct death_seal: TYPE_SEAL, struct pg_facts: TYPE_FACTS)
#define WIRE_PLAIN
#define WIRE_WORDS .is_words = true
#define WIRE_ENUM(value) .is_enum = true, .unclear = (value)
#define ROW(name, wire) {.offset = offsetof(struct message, name), .size = sizeof MEMBER(name), \
                         .type = TYPE_OF(name), WIRE_##wire},
#define MAY_END {.type = TYPE_MAY_END},
#define END {.type = TYPE_END},
#define FIELD(type, name, wire, json) INNER(name, wire, json)

static const struct field STATUS[] = {
#define INNER(name, wire, json) ROW(status.name, wire)
#include "agent/core/io/status_fields.def"
#undef INNER
    END
};

static const struct field FACTS[] = {
#define INNER(name, wire, json) ROW(status.pg.name, wire)
#include "agent/core/io/pg_fields.def"
#undef INNER
    END
};

static const struct field PROBE[] = {
    ROW(probe.id, PLAIN)
    ROW(probe.nonce, PLAIN)
    ROW(probe.digest, PLAIN)
    ROW(probe.name, PLAIN)
    ROW(probe.version, WORDS)
    ROW(probe.level_highest, PLAIN)
    END
};

static const struct field PROBE_ANSWER[] = {
    ROW(probe_answer.asked, PLAIN)
    ROW(probe_answer.cluster_id, PLAIN)
    ROW(probe_answer.nonce, PLAIN)
    ROW(probe_answer.digest, PLAIN)
    ROW(probe_answer.is_empty, PLAIN)
    ROW(probe_answer.is_bootstrapped, PLAIN)
    ROW(probe_answer.founded, PLAIN)
    ROW(probe_answer.era, PLAIN)
    ROW(probe_answer.members_generation, PLAIN)
    ROW(probe_answer.your_id, PLAIN)
    ROW(probe_answer.your_nonce, PLAIN)
    ROW(probe_answer.is_server, PLAIN)
    ROW(probe_answer.version, WORDS)
    ROW(probe_answer.level, PLAIN)
    END
};

static const struct field LEASE_REQUEST[] = {
    ROW(lease_request.reign, PLAIN)
    ROW(lease_request.holder, PLAIN)
    ROW(lease_request.seq, PLAIN)
    ROW(lease_request.members_generation, PLAIN)
    ROW(lease_request.lease_ms, PLAIN)
    ROW(lease_request.level, PLAIN)
    MAY_END
    ROW(lease_request.seal, PLAIN)
    END
};

static const struct field LEASE_GRANT[] = {
    ROW(lease_grant.reign, PLAIN)
    ROW(lease_grant.holder, PLAIN)
    ROW(lease_grant.grantor, PLAIN)
    ROW(lease_grant.seq, PLAIN)
    ROW(lease_grant.level, PLAIN)
    END
};

static const struct field RELEASE[] = {
    ROW(release.reign, PLAIN)
    ROW(release.holder, PLAIN)
    ROW(release.seq, PLAIN)
    ROW(release.level, PLAIN)
    END
};

static const struct field MILE_ASK[] = {
    ROW(mile_ask.reign, PLAIN)
    ROW(mile_ask.asker, PLAIN)
    ROW(mile_ask.from_lsn, PLAIN)
    ROW(mile_ask.to_lsn, PLAIN)
    END
};

/* Its WAL follows. */
static const struct field MILE_PIECE[] = {
    ROW(mile_piece.reign, PLAIN)
    ROW(mile_piece.source, PLAIN)
    ROW(mile_piece.end_lsn, PLAIN)
    ROW(mile_piece.is_last, PLAIN)
    ROW(mile_piece.len, PLAIN)
    END
};

static const struct field NO_FIELDS[] = {END};
/* clang-format on */

/* NULL for a kind that only a later version knows. */
static const struct field *
fields_of(uint8_t type)
{
    static const struct field *const FIELDS[MESSAGE_TYPE_COUNT] = {
        [MESSAGE_STATUS] = STATUS,
        [MESSAGE_PROBE] = PROBE,
        [MESSAGE_PROBE_ANSWER] = PROBE_ANSWER,
        [MESSAGE_LEASE_REQUEST] = LEASE_REQUEST,
        [MESSAGE_LEASE_GRANT] = LEASE_GRANT,
        [MESSAGE_RELEASE] = RELEASE,
        [MESSAGE_MILE_ASK] = MILE_ASK,
        [MESSAGE_MILE_PIECE] = MILE_PIECE,
    };

    if (type == MESSAGE_TYPE_COUNT && next_level_is_spoken()) {
        return NO_FIELDS; /* the made-up kind of the next level */
    }
    return type < MESSAGE_TYPE_COUNT ? FIELDS[type] : NULL;
}

/* ---- writing ---- */

static void
put_field(struct codec_writer *w, const struct field *f, const struct message *m)
{
    const void *at = (const char *)m + f->offset;

    switch (f->type) {
    case TYPE_BOOL:
        codec_put_bool(w, *(const bool *)at);
        break;
    case TYPE_U8:
        codec_put_u8(w, *(const uint8_t *)at);
        break;
    case TYPE_U16:
        codec_put_u16(w, *(const uint16_t *)at);
        break;
    case TYPE_U32:
        codec_put_u32(w, *(const uint32_t *)at);
        break;
    case TYPE_U64:
        codec_put_u64(w, *(const uint64_t *)at);
        break;
    case TYPE_I32:
        codec_put_i64(w, *(const int32_t *)at);
        break;
    case TYPE_TEXT:
        codec_put_text(w, at);
        break;
    case TYPE_SEAL:
        codec_put_bytes(w, at, f->size);
        break;
    case TYPE_END:
    case TYPE_MAY_END:
    case TYPE_FACTS:
    default:
        break;
    }
}

static void
put_facts(struct codec_writer *w, const struct message *m)
{
    const size_t begin = codec_begin_block(w);

    codec_put_u8(w, next_level_value(m->status.pg.run, PG_RUN_STARTING, PG_RUN_COUNT));
    for (const struct field *f = FACTS; f->type != TYPE_END; f++) {
        put_field(w, f, m);
    }
    next_level_put(w);
    codec_end_block(w, begin);
}

size_t
agent_message_encode(const struct message *m, void *out, size_t size)
{
    const struct field *f = fields_of(m->type);
    struct codec_writer w;

    if (f == NULL) {
        return 0;
    }
    codec_writer_init(&w, out, size);
    for (; f->type != TYPE_END; f++) {
        if (f->type == TYPE_FACTS) {
            put_facts(&w, m);
        } else {
            put_field(&w, f, m);
        }
    }
    if (m->type == MESSAGE_MILE_PIECE) {
        codec_put_bytes(&w, m->mile_piece.bytes, m->mile_piece.len);
    }
    next_level_put(&w);
    return w.failed ? 0 : w.len;
}

/* ---- reading ---- */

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
get_field(struct codec_reader *r, const struct field *f, struct message *m)
{
    void *at = (char *)m + f->offset;

    switch (f->type) {
    case TYPE_BOOL:
        *(bool *)at = codec_get_bool(r);
        break;
    case TYPE_U8:
        *(uint8_t *)at = f->is_enum ? codec_get_enum(r, f->unclear, f->unclear) : codec_get_u8(r);
        break;
    case TYPE_U16:
        *(uint16_t *)at = codec_get_u16(r);
        break;
    case TYPE_U32:
        *(uint32_t *)at = codec_get_u32(r);
        break;
    case TYPE_U64:
        *(uint64_t *)at = codec_get_u64(r);
        break;
    case TYPE_I32:
        *(int32_t *)at = (int32_t)codec_get_i64(r);
        break;
    case TYPE_TEXT:
        (f->is_words ? get_words : codec_get_text)(r, at, f->size);
        break;
    case TYPE_SEAL:
        codec_get_bytes(r, at, f->size);
        break;
    case TYPE_END:
    case TYPE_MAY_END:
    case TYPE_FACTS:
    default:
        break;
    }
}

static bool
is_end(const struct codec_reader *r, const struct field *f)
{
    return f->type == TYPE_END || (f->type == TYPE_MAY_END && !codec_has_more(r));
}

static void
get_facts(struct codec_reader *outer, struct message *m)
{
    struct codec_reader r = codec_get_block(outer);
    const uint8_t run = next_level_value(codec_get_u8(&r), PG_RUN_COUNT, PG_RUN_STARTING);

    m->status.pg.run = run < PG_RUN_COUNT ? run : (uint8_t)PG_RUN_UNKNOWN;
    for (const struct field *f = FACTS; !is_end(&r, f); f++) {
        get_field(&r, f, m);
    }
    next_level_get(&r);
    outer->failed = outer->failed || r.failed;
}

int
agent_message_decode(struct message *m, uint8_t type, const void *bytes, size_t len)
{
    const struct field *f = fields_of(type);
    struct codec_reader r;

    memset(m, 0, sizeof *m);
    if (f == NULL) {
        m->type = MESSAGE_UNKNOWN;
        return HA_OK;
    }
    m->type = type;
    codec_reader_init(&r, bytes, len);
    for (; !is_end(&r, f); f++) {
        if (f->type == TYPE_FACTS) {
            get_facts(&r, m);
        } else {
            get_field(&r, f, m);
        }
    }
    if (type == MESSAGE_MILE_PIECE && m->mile_piece.len > 0) {
        m->mile_piece.bytes = codec_get_span(&r, m->mile_piece.len).at;
        r.failed = r.failed || m->mile_piece.len > MILE_PIECE_MAX;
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
