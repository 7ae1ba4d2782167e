#include "store/disk/log_record.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/codec.h"
#include "base/crc32c.h"
#include "base/level.h"
#include "store/disk/form.h"
#include "store/disk/log.h"

#define FILE_KIND "HA-log\n"
#define KIND_ENTRY 0x45676f6cU /* "logE" */
#define KIND_SEAL 0x53676f6cU  /* "logS" */

/* The form; u64 first index, u64 term before, u32 0, u32 CRC of these three. */
size_t
log_file_header_bytes(uint8_t level)
{
#ifdef HA_TEST_NEXT_LEVEL /* a field more, before the 0 */
    return FORM_BYTES + (level > LEVEL_CURRENT ? 32 : 24);
#else
    (void)level;
    return FORM_BYTES + 24;
#endif
}

void
log_file_header_encode(const struct log_file_header *header, uint8_t *out)
{
    const size_t size = log_file_header_bytes(header->level);
    struct codec_writer w;

    form_encode(FILE_KIND, header->level, out);
    codec_writer_init(&w, out + FORM_BYTES, size - FORM_BYTES);
    codec_put_u64(&w, header->first_index);
    codec_put_u64(&w, header->term_before);
#ifdef HA_TEST_NEXT_LEVEL
    if (header->level > LEVEL_CURRENT) {
        codec_put_u64(&w, ~header->first_index);
    }
#endif
    codec_put_u32(&w, 0);
    codec_put_u32(&w, crc32c(0, out + FORM_BYTES, w.len));
    ENSURE(!w.failed && FORM_BYTES + w.len == size, "the header has a fixed size");
}

/* False when it is none. Its level is known already. */
static bool
file_header_decode(struct log_file_header *header, const uint8_t *bytes, size_t len)
{
    const size_t size = log_file_header_bytes(header->level);
    struct codec_reader r;
    uint32_t zero;
    uint32_t crc;

    if (len < size) {
        return false;
    }
    codec_reader_init(&r, bytes + FORM_BYTES, size - FORM_BYTES);
    header->first_index = codec_get_u64(&r);
    header->term_before = codec_get_u64(&r);
#ifdef HA_TEST_NEXT_LEVEL
    if (header->level > LEVEL_CURRENT && codec_get_u64(&r) != ~header->first_index) {
        return false;
    }
#endif
    zero = codec_get_u32(&r);
    crc = codec_get_u32(&r);
    return codec_reader_is_done(&r) && zero == 0 &&
           crc == crc32c(0, bytes + FORM_BYTES, size - FORM_BYTES - 4) && header->first_index > 0 &&
           header->first_index <= LOG_INDEX_MAX;
}

void
log_record_encode(const struct log_record *record, uint8_t *out)
{
    struct codec_writer w;

    REQUIRE(record->batch <= record->index && record->index > 0, "a start finds this record whole");
    codec_writer_init(&w, out, LOG_RECORD_HEADER_BYTES);
    codec_put_u32(&w, record->is_seal ? KIND_SEAL : KIND_ENTRY);
    codec_put_u32(&w, record->len);
    codec_put_u64(&w, record->index);
    codec_put_u64(&w, record->batch);
    codec_put_u64(&w, record->term);
    codec_put_u16(&w, record->type);
    codec_put_u16(&w, 0);
    codec_put_u32(&w, record->data_crc);
    codec_put_u32(&w, 0);
    codec_put_u32(&w, crc32c(0, out, w.len));
    ENSURE(!w.failed && w.len == LOG_RECORD_HEADER_BYTES, "the header has a fixed size");
}

bool
log_record_decode(struct log_record *record, const uint8_t *bytes, uint64_t left)
{
    struct codec_reader r;
    uint32_t kind;
    uint32_t crc;

    if (left < LOG_RECORD_HEADER_BYTES) {
        return false;
    }
    codec_reader_init(&r, bytes, LOG_RECORD_HEADER_BYTES);
    kind = codec_get_u32(&r);
    if (kind != KIND_ENTRY && kind != KIND_SEAL) {
        return false;
    }
    record->is_seal = kind == KIND_SEAL;
    record->len = codec_get_u32(&r);
    record->index = codec_get_u64(&r);
    record->batch = codec_get_u64(&r);
    record->term = codec_get_u64(&r);
    record->type = codec_get_u16(&r);
    (void)codec_get_u16(&r);
    record->data_crc = codec_get_u32(&r);
    (void)codec_get_u32(&r);
    crc = codec_get_u32(&r);
    return !r.failed && crc == crc32c(0, bytes, LOG_RECORD_HEADER_BYTES - 4);
}

int
log_marks_reserve(struct log_marks *marks, size_t n, struct err *err)
{
    size_t capacity = marks->capacity == 0 ? 64 : marks->capacity;
    struct log_mark *at;

    if (marks->capacity - marks->n >= n) {
        return HA_OK;
    }
    while (capacity - marks->n < n) {
        capacity *= 2;
    }
    at = realloc(marks->at, capacity * sizeof *at);
    if (at == NULL) {
        return err_set(err, HA_ENOMEM, "no memory for %zu log positions", capacity);
    }
    marks->at = at;
    marks->capacity = capacity;
    ENSURE(marks->capacity - marks->n >= n, "there is room for what was asked");
    return HA_OK;
}

void
log_marks_fini(struct log_marks *marks)
{
    free(marks->at);
    *marks = (struct log_marks){0};
}

/* Case 1 of the file comment: was the place of entry `index` synced before something behind it? */
static bool
was_synced(const uint8_t *bytes, uint64_t from, uint64_t len, uint64_t index)
{
    struct log_record record;

    for (uint64_t at = from; at + LOG_RECORD_HEADER_BYTES <= len; at += 8) {
        if (!log_record_decode(&record, bytes + at, len - at)) {
            continue;
        }
        if (record.is_seal ? record.index > index : record.batch > index) {
            return true;
        }
    }
    return false;
}

/* What is wrong with a record whose CRCs hold, or NULL. */
static const char *
record_fault(const struct log_record *record, uint64_t index, uint64_t term)
{
    if (record->index != index) {
        return "wrong index";
    }
    if (record->term < term) {
        return "the term goes back";
    }
    if (record->batch > record->index) {
        return "wrong append";
    }
    if (record->len > (record->is_seal ? 0 : LOG_ENTRY_BYTES_MAX)) {
        return "wrong length";
    }
    return NULL;
}

/* True when the record's data are all there and pass their CRC. */
static bool
data_is_whole(const struct log_record *record, const uint8_t *bytes, uint64_t left)
{
    const uint64_t len = log_padded(record->len);

    return left >= LOG_RECORD_HEADER_BYTES + len &&
           crc32c(0, bytes + LOG_RECORD_HEADER_BYTES, len) == record->data_crc;
}

static int
walk_records(const char *path,
             const uint8_t *bytes,
             size_t len,
             struct log_marks *marks,
             struct log_walk *found,
             struct err *err)
{
    uint64_t index = marks->first_index;
    uint64_t term = marks->term_before;

    while (found->end < len) {
        const uint64_t at = found->end;
        struct log_record record;
        const char *fault;

        if (!log_record_decode(&record, bytes + at, len - at)) {
            found->is_torn = true;
            break;
        }
        fault = record_fault(&record, index, term);
        if (fault != NULL) {
            return err_set(err,
                           HA_ECORRUPT,
                           "%s: damaged at offset %" PRIu64 ": %s (entry %" PRIu64 " belongs here)",
                           path,
                           at,
                           fault,
                           index);
        }
        if (!data_is_whole(&record, bytes + at, len - at)) {
            found->is_torn = true;
            break;
        }
        if (!record.is_seal) {
            if (marks->n == 0 || found->is_sealed) {
                found->last_run = found->entries_end;
            }
            if (log_marks_reserve(marks, 1, err) != HA_OK) {
                return HA_ENOMEM;
            }
            marks->at[marks->n++] = (struct log_mark){at, record.term};
            term = record.term;
            index++;
        }
        found->is_sealed = record.is_seal;
        found->end = at + LOG_RECORD_HEADER_BYTES + log_padded(record.len);
        found->entries_end = record.is_seal ? found->entries_end : found->end;
    }
    if (found->is_torn && was_synced(bytes, found->end + 8, len, index)) {
        return err_set(err,
                       HA_ECORRUPT,
                       "%s: damaged at offset %" PRIu64 ", at entry %" PRIu64
                       ", with synced records behind it",
                       path,
                       found->end,
                       index);
    }
    return HA_OK;
}

int
log_walk(const char *path,
         const uint8_t *bytes,
         size_t len,
         struct log_marks *marks,
         struct log_walk *found,
         struct err *err)
{
    struct log_file_header header;
    uint64_t begin;
    const int rc = form_decode(FILE_KIND, bytes, len, path, &header.level, err);

    *marks = (struct log_marks){0};
    *found = (struct log_walk){0};
    if (rc == HA_EVERSION) {
        return rc;
    }
    if (rc != HA_OK || !file_header_decode(&header, bytes, len)) {
        return err_set(err, HA_ECORRUPT, "%s: damaged at offset 0: not the header of a log", path);
    }
    begin = log_file_header_bytes(header.level);
    *found = (struct log_walk){.end = begin, .last_run = begin, .entries_end = begin};
    marks->level = header.level;
    marks->first_index = header.first_index;
    marks->term_before = header.term_before;
    return walk_records(path, bytes, len, marks, found, err);
}
