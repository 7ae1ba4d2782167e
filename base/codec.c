#include "base/codec.h"

#include <string.h>

void
codec_reader_init(struct codec_reader *r, const void *base, size_t len)
{
    r->at = base;
    r->left = len;
    r->failed = false;
}

/* Spelled out, here and in put_le(), so that compilers make one load or store of it. */
static inline uint64_t
get_le(struct codec_reader *r, size_t width)
{
    uint8_t b[8] = {0};

    if (r->failed || r->left < width) {
        r->failed = true;
        return 0;
    }
    memcpy(b, r->at, width);
    r->at += width;
    r->left -= width;
    return (uint64_t)b[0] | (uint64_t)b[1] << 8 | (uint64_t)b[2] << 16 | (uint64_t)b[3] << 24 |
           (uint64_t)b[4] << 32 | (uint64_t)b[5] << 40 | (uint64_t)b[6] << 48 |
           (uint64_t)b[7] << 56;
}

uint8_t
codec_get_u8(struct codec_reader *r)
{
    return (uint8_t)get_le(r, 1);
}

uint16_t
codec_get_u16(struct codec_reader *r)
{
    return (uint16_t)get_le(r, 2);
}

uint32_t
codec_get_u32(struct codec_reader *r)
{
    return (uint32_t)get_le(r, 4);
}

uint64_t
codec_get_u64(struct codec_reader *r)
{
    return get_le(r, 8);
}

int64_t
codec_get_i64(struct codec_reader *r)
{
    return (int64_t)get_le(r, 8);
}

bool
codec_get_bool(struct codec_reader *r)
{
    const uint8_t v = codec_get_u8(r);

    if (v > 1) {
        r->failed = true;
    }
    return v == 1;
}

void
codec_get_bytes(struct codec_reader *r, void *out, size_t len)
{
    if (r->failed || r->left < len) {
        r->failed = true;
        memset(out, 0, len);
        return;
    }
    memcpy(out, r->at, len);
    r->at += len;
    r->left -= len;
}

void
codec_get_text(struct codec_reader *r, char *out, size_t size)
{
    const size_t len = codec_get_u16(r);

    memset(out, 0, size);
    if (r->failed || len >= size || len > r->left || memchr(r->at, 0, len) != NULL) {
        r->failed = true;
        return;
    }
    codec_get_bytes(r, out, len);
}

uint8_t
codec_get_enum(struct codec_reader *r, uint8_t count, uint8_t unknown)
{
    const uint8_t v = codec_get_u8(r);

    return v < count ? v : unknown;
}

struct codec_reader
codec_get_span(struct codec_reader *r, size_t len)
{
    struct codec_reader block = {.at = r->at, .left = len};

    if (r->failed || r->left < len) {
        r->failed = true;
        return (struct codec_reader){.failed = true};
    }
    r->at = len == 0 ? r->at : r->at + len; /* an empty reader may have no pointer */
    r->left -= len;
    return block;
}

bool
codec_has_more(const struct codec_reader *r)
{
    return !r->failed && r->left > 0;
}

bool
codec_reader_is_done(const struct codec_reader *r)
{
    return !r->failed && r->left == 0;
}

void
codec_writer_init(struct codec_writer *w, void *base, size_t size)
{
    w->base = base;
    w->size = size;
    w->len = 0;
    w->failed = false;
}

static inline void
put_le(struct codec_writer *w, uint64_t v, size_t width)
{
    if (w->failed || w->size - w->len < width) {
        w->failed = true;
        return;
    }
    const uint8_t b[8] = {(uint8_t)v,
                          (uint8_t)(v >> 8),
                          (uint8_t)(v >> 16),
                          (uint8_t)(v >> 24),
                          (uint8_t)(v >> 32),
                          (uint8_t)(v >> 40),
                          (uint8_t)(v >> 48),
                          (uint8_t)(v >> 56)};
    uint8_t *const at = w->base + w->len;

    w->len += width;
    memcpy(at, b, width);
}

void
codec_put_u8(struct codec_writer *w, uint8_t v)
{
    put_le(w, v, 1);
}

void
codec_put_u16(struct codec_writer *w, uint16_t v)
{
    put_le(w, v, 2);
}

void
codec_put_u32(struct codec_writer *w, uint32_t v)
{
    put_le(w, v, 4);
}

void
codec_put_u64(struct codec_writer *w, uint64_t v)
{
    put_le(w, v, 8);
}

void
codec_put_i64(struct codec_writer *w, int64_t v)
{
    put_le(w, (uint64_t)v, 8);
}

void
codec_put_bool(struct codec_writer *w, bool v)
{
    put_le(w, v ? 1 : 0, 1);
}

void
codec_put_bytes(struct codec_writer *w, const void *from, size_t len)
{
    if (w->failed || w->size - w->len < len) {
        w->failed = true;
        return;
    }
    if (len > 0) {
        memcpy(w->base + w->len, from, len);
    }
    w->len += len;
}

void
codec_put_text(struct codec_writer *w, const char *text)
{
    const size_t len = strlen(text);

    if (len > UINT16_MAX) {
        w->failed = true;
        return;
    }
    codec_put_u16(w, (uint16_t)len);
    codec_put_bytes(w, text, len);
}

size_t
codec_begin_block(struct codec_writer *w)
{
    codec_put_u16(w, 0);
    return w->len;
}

void
codec_end_block(struct codec_writer *w, size_t begin)
{
    const size_t len = w->len - begin;

    if (w->failed || len > UINT16_MAX) {
        w->failed = true;
        return;
    }
    w->base[begin - 2] = (uint8_t)len;
    w->base[begin - 1] = (uint8_t)(len >> 8);
}

void
codec_put_padding(struct codec_writer *w, size_t to)
{
    while (!w->failed && w->len % to != 0) {
        codec_put_u8(w, 0);
    }
}
