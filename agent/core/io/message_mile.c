#include "agent/core/io/message_mile.h"

#include "agent/core/io/mile_facts.h"

void
message_mile_put_status(struct codec_writer *w, const struct status *s)
{
    codec_put_u64(w, s->mile_offer.reign);
    codec_put_u32(w, s->mile_offer.timeline);
    codec_put_u64(w, s->mile_offer.end_lsn);
    codec_put_u64(w, s->mile_offer.most_bytes);
    codec_put_u32(w, s->mile_offer.most_ms);
    codec_put_bool(w, s->mile_offer.is_final);
    codec_put_u64(w, s->mile_order.member);
    codec_put_u64(w, s->mile_order.lsn);
    codec_put_u64(w, s->mile_taken.lsn);
    codec_put_u64(w, s->mile_taken.bytes);
    codec_put_u64(w, s->mile_taken.failed_reign);
}

void
message_mile_get_status(struct codec_reader *r, struct status *s)
{
    s->mile_offer.reign = codec_get_u64(r);
    s->mile_offer.timeline = codec_get_u32(r);
    s->mile_offer.end_lsn = codec_get_u64(r);
    s->mile_offer.most_bytes = codec_get_u64(r);
    s->mile_offer.most_ms = codec_get_u32(r);
    s->mile_offer.is_final = codec_get_bool(r);
    s->mile_order.member = codec_get_u64(r);
    s->mile_order.lsn = codec_get_u64(r);
    s->mile_taken.lsn = codec_get_u64(r);
    s->mile_taken.bytes = codec_get_u64(r);
    s->mile_taken.failed_reign = codec_get_u64(r);
}

void
message_mile_put(struct codec_writer *w, const struct message *m)
{
    if (m->type == MESSAGE_MILE_ASK) {
        codec_put_u64(w, m->mile_ask.reign);
        codec_put_u64(w, m->mile_ask.asker);
        codec_put_u64(w, m->mile_ask.from_lsn);
        codec_put_u64(w, m->mile_ask.to_lsn);
        return;
    }
    codec_put_u64(w, m->mile_piece.reign);
    codec_put_u64(w, m->mile_piece.source);
    codec_put_u64(w, m->mile_piece.end_lsn);
    codec_put_bool(w, m->mile_piece.is_last);
    codec_put_u32(w, m->mile_piece.len);
    if (m->mile_piece.len > 0) {
        codec_put_bytes(w, m->mile_piece.bytes, m->mile_piece.len);
    }
}

void
message_mile_get(struct codec_reader *r, struct message *m)
{
    if (m->type == MESSAGE_MILE_ASK) {
        m->mile_ask.reign = codec_get_u64(r);
        m->mile_ask.asker = codec_get_u64(r);
        m->mile_ask.from_lsn = codec_get_u64(r);
        m->mile_ask.to_lsn = codec_get_u64(r);
        return;
    }
    m->mile_piece.reign = codec_get_u64(r);
    m->mile_piece.source = codec_get_u64(r);
    m->mile_piece.end_lsn = codec_get_u64(r);
    m->mile_piece.is_last = codec_get_bool(r);
    m->mile_piece.len = codec_get_u32(r);
    m->mile_piece.bytes = m->mile_piece.len > 0 ? codec_get_span(r, m->mile_piece.len).at : NULL;
    r->failed = r->failed || m->mile_piece.len > MILE_PIECE_MAX;
}
