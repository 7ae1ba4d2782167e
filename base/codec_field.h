/*
 * codec_field.h - one list of fields that both writes and reads a record, so that the two agree.
 *
 * Each function writes its field, or reads into it, as the one of that type in codec.h does.
 * Writing changes no field, so a record that is const may be cast for it with CODEC_WRITTEN().
 */
#ifndef HA_BASE_CODEC_FIELD_H
#define HA_BASE_CODEC_FIELD_H

#include "base/codec.h"

#define CODEC_WRITTEN(record) ((void *)(uintptr_t)(record))

/* One of the two is set. */
struct codec {
    struct codec_reader *from;
    struct codec_writer *to;
};

#define CODEC_SCALAR(name, type)                                                                   \
    static inline void codec_##name(struct codec io, type field[static 1])                         \
    {                                                                                              \
        if (io.from != NULL) {                                                                     \
            *field = codec_get_##name(io.from);                                                    \
        } else {                                                                                   \
            codec_put_##name(io.to, *field);                                                       \
        }                                                                                          \
    }
CODEC_SCALAR(u8, uint8_t)
CODEC_SCALAR(u32, uint32_t)
CODEC_SCALAR(u64, uint64_t)
CODEC_SCALAR(i64, int64_t)
CODEC_SCALAR(bool, bool)
#undef CODEC_SCALAR

static inline void
codec_bytes(struct codec io, void *field, size_t len)
{
    if (io.from != NULL) {
        codec_get_bytes(io.from, field, len);
    } else {
        codec_put_bytes(io.to, field, len);
    }
}

static inline void
codec_text(struct codec io, char *field, size_t size)
{
    if (io.from != NULL) {
        codec_get_text(io.from, field, size);
    } else {
        codec_put_text(io.to, field);
    }
}

/* Fails the reader or the writer unless `is_valid`. True while nothing has failed. */
static inline bool
codec_check(struct codec io, bool is_valid)
{
    bool *failed = io.from != NULL ? &io.from->failed : &io.to->failed;

    *failed = *failed || !is_valid;
    return !*failed;
}

#endif
