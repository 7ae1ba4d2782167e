#include "agent/postgres/wal/pg_wal_end.h"

#include <string.h>

#include "base/crc32c.h"

#define PAGE PG_WAL_PAGE_BYTES
#define SHORT_HEADER_BYTES 24
#define LONG_HEADER_BYTES PG_WAL_HEADER_BYTES /* of the first page of a segment */
#define MAGIC_FAMILY 0xd1                     /* the high byte, in every major version */
#define CONTINUES_RECORD 0x1
#define HAS_LONG_HEADER 0x2
#define REPLACES_RECORD 0x8    /* after a crash: the record that was to continue here is void */
#define REPLACES_RECORD_19 0x4 /* has another meaning in earlier versions */
#define INFO_MASK 0xf0
#define INFO_SWITCH 0x40 /* of resource manager 0: the rest of the segment is unused */
#define MAGIC_15 0xd110
#define MAGIC_18 0xd118
#define TWO_PHASE_MAGIC 0x57f94534
#define FIRST_BYTES 128

struct page_header {
    uint16_t magic;
    uint16_t info;
    uint32_t timeline;
    uint64_t lsn;
    uint32_t rest_bytes; /* of the record that it continues */
};

struct record_header {
    uint32_t bytes;
    uint32_t xid;
    uint64_t previous_lsn;
    uint8_t info;
    uint8_t manager;
    uint16_t unused;
    uint32_t crc;
};

struct reader {
    const struct pg_wal_pages *pages;
    bool is_loaded;
    struct page_header header;
    struct page_header newest; /* of the page with the highest position so far */
    uint8_t page[PAGE];
    uint64_t at;           /* the next byte */
    uint64_t previous_lsn; /* of the last whole record; 0 = none was read */
    uint32_t digest;       /* of all whole records so far */
    uint64_t limit_lsn;    /* no page is read from here on; 0 = no limit */
    bool is_cut;           /* the last record lacks its page at `at`, and looks sound up to there */
    uint8_t first[FIRST_BYTES]; /* of the last record, behind its header */
};

enum outcome { TORN, WHOLE, REPLACED };

static uint64_t
aligned(uint64_t lsn)
{
    return (lsn + 7) & ~UINT64_C(7);
}

bool
pg_wal_page_is_at(const uint8_t page[PAGE], uint64_t lsn)
{
    struct page_header header;

    memcpy(&header, page, sizeof header);
    return header.magic >> 8 == MAGIC_FAMILY && header.lsn == lsn;
}

bool
pg_wal_has_sizes(const uint8_t page[PAGE], uint32_t segment_bytes)
{
    const uint32_t sizes[] = {segment_bytes, PAGE};

    return memcmp(page + LONG_HEADER_BYTES - sizeof sizes, sizes, sizeof sizes) == 0;
}

/* A segment behind a fork may be recycled under its own number, and its pages then have the right
 * addresses. Only their older timeline shows them as stale, to PostgreSQL too. */
static bool
load(struct reader *r, uint64_t lsn)
{
    const uint64_t page_lsn = lsn - lsn % PAGE;

    if (r->limit_lsn != 0 && page_lsn >= r->limit_lsn) {
        return false;
    }
    if (!r->is_loaded || r->header.lsn != page_lsn) {
        r->is_loaded = r->pages->read(r->pages->data, page_lsn, r->page) &&
                       pg_wal_page_is_at(r->page, page_lsn);
        memcpy(&r->header, r->page, sizeof r->header);
        if (r->is_loaded && page_lsn > r->newest.lsn) {
            r->is_loaded = r->header.timeline >= r->newest.timeline;
            r->newest = r->is_loaded ? r->header : r->newest;
        }
    }
    return r->is_loaded;
}

static uint32_t
header_bytes(const struct reader *r)
{
    return r->header.lsn % r->pages->segment_bytes == 0 ? LONG_HEADER_BYTES : SHORT_HEADER_BYTES;
}

static uint32_t
rest_bytes(const struct reader *r)
{
    return (r->header.info & CONTINUES_RECORD) != 0 ? r->header.rest_bytes : 0;
}

static bool
replaces_record(const struct page_header *header)
{
    return (header->info & (header->magic > MAGIC_18 ? REPLACES_RECORD_19 : REPLACES_RECORD)) != 0;
}

static bool
is_linked(const struct reader *r, const struct record_header *header, uint64_t lsn)
{
    return r->previous_lsn != 0 ? header->previous_lsn == r->previous_lsn
                                : header->previous_lsn < lsn;
}

/* Goes over the record at r->at, which may continue on further pages. */
static enum outcome
read_bytes(struct reader *r, struct record_header *header, uint32_t *crc)
{
    const uint64_t lsn = r->at;
    uint32_t bytes;

    memcpy(&bytes, r->page + r->at % PAGE, sizeof bytes);
    if (bytes < sizeof *header) {
        return TORN;
    }
    for (uint32_t done = 0; done < bytes;) {
        if (r->at % PAGE == 0) {
            if (!load(r, r->at)) {
                r->is_cut = done < sizeof *header || is_linked(r, header, lsn);
                return TORN;
            }
            if (rest_bytes(r) != bytes - done) {
                return replaces_record(&r->header) ? REPLACED : TORN;
            }
            r->at += header_bytes(r);
        }
        const uint32_t offset = (uint32_t)(r->at % PAGE);
        const uint32_t wanted = (done < sizeof *header ? (uint32_t)sizeof *header : bytes) - done;
        const uint32_t n = wanted < PAGE - offset ? wanted : PAGE - offset;

        if (done < sizeof *header) {
            memcpy((uint8_t *)header + done, r->page + offset, n);
        } else {
            *crc = crc32c(*crc, r->page + offset, n);
            for (uint32_t i = 0; i < n && done - sizeof *header + i < FIRST_BYTES; i++) {
                r->first[done - sizeof *header + i] = r->page[offset + i];
            }
        }
        done += n;
        r->at += n;
    }
    return WHOLE;
}

static enum outcome
read_record(struct reader *r)
{
    struct record_header header = {0};
    uint32_t crc = 0;

    if (!load(r, r->at) || (r->at % PAGE == 0 && rest_bytes(r) != 0)) {
        return TORN;
    }
    r->at += r->at % PAGE == 0 ? header_bytes(r) : 0;
    const uint64_t lsn = r->at;
    const enum outcome outcome = read_bytes(r, &header, &crc);

    if (outcome != WHOLE) {
        return outcome;
    }
    if (crc32c(crc, &header, offsetof(struct record_header, crc)) != header.crc ||
        !is_linked(r, &header, lsn)) {
        return TORN;
    }
    r->previous_lsn = lsn;
    r->digest = crc32c(r->digest, &header.crc, sizeof header.crc);
    r->at = aligned(r->at);
    if (header.manager == 0 && (header.info & INFO_MASK) == INFO_SWITCH) {
        const uint32_t segment = r->pages->segment_bytes;

        r->at += (segment - r->at % segment) % segment;
    }
    return WHOLE;
}

/* PostgreSQL syncs a segment before it writes to the next one. */
static uint64_t
skip_segments(struct reader *r, uint64_t flushed_lsn)
{
    const uint32_t segment = r->pages->segment_bytes;

    while (load(r, flushed_lsn - flushed_lsn % segment + segment)) {
        flushed_lsn = r->header.lsn;
    }
    return flushed_lsn;
}

/* The first record that begins on the last page before flushed_lsn on which one does. */
static uint64_t
last_beginning(struct reader *r, uint64_t record_lsn, uint64_t flushed_lsn)
{
    for (uint64_t lsn = (flushed_lsn - 1) / PAGE * PAGE; lsn > record_lsn; lsn -= PAGE) {
        if (!load(r, lsn)) {
            continue;
        }
        const uint64_t offset = rest_bytes(r) == 0 ? 0 : header_bytes(r) + aligned(rest_bytes(r));

        if (offset < PAGE && lsn + offset < flushed_lsn) {
            return lsn + offset;
        }
    }
    return record_lsn;
}

uint64_t
pg_wal_end(const struct pg_wal_pages *pages,
           uint64_t record_lsn,
           uint64_t flushed_lsn,
           uint64_t *torn_lsn)
{
    struct reader r = {.pages = pages};
    uint64_t end_lsn = 0;

    *torn_lsn = 0;
    if (record_lsn == 0 || record_lsn % 8 != 0) {
        return 0;
    }
    (void)load(&r, record_lsn); /* for its timeline */
    if (flushed_lsn < record_lsn || !load(&r, flushed_lsn - 1)) {
        flushed_lsn = record_lsn;
    }
    const uint64_t first_lsn = last_beginning(&r, record_lsn, skip_segments(&r, flushed_lsn));

    r.at = first_lsn;
    for (enum outcome o = read_record(&r); o != TORN; o = read_record(&r)) {
        end_lsn = o == WHOLE ? r.at : end_lsn;
    }
    *torn_lsn = r.at - r.at % PAGE;
    return end_lsn == 0 && first_lsn != record_lsn ? first_lsn : end_lsn;
}

uint64_t
pg_wal_recoverable_end(const struct pg_wal_pages *pages, uint64_t redo_lsn, uint64_t *torn_lsn)
{
    struct reader r = {.pages = pages, .at = aligned(redo_lsn)};
    uint64_t end_lsn = r.at;

    for (enum outcome o = read_record(&r); o != TORN; o = read_record(&r)) {
        end_lsn = o == WHOLE ? r.at : end_lsn;
    }
    *torn_lsn = r.at - r.at % PAGE;
    return end_lsn;
}

uint64_t
pg_wal_whole_end(const struct pg_wal_pages *pages, uint64_t record_lsn, uint64_t received_lsn)
{
    struct reader r = {.pages = pages, .limit_lsn = received_lsn};
    uint64_t end_lsn = last_beginning(&r, aligned(record_lsn), received_lsn);

    for (r.at = end_lsn; r.at < received_lsn - received_lsn % PAGE;) {
        const enum outcome outcome = read_record(&r);

        if (outcome == TORN) {
            return r.is_cut && r.at == received_lsn ? end_lsn : 0;
        }
        end_lsn = outcome == WHOLE ? r.at : end_lsn;
    }
    return end_lsn < received_lsn ? end_lsn : received_lsn;
}

uint64_t
pg_wal_voiding_header(const struct pg_wal_pages *pages,
                      uint64_t record_lsn,
                      uint8_t out[PG_WAL_HEADER_BYTES])
{
    struct reader r = {.pages = pages, .at = aligned(record_lsn)};

    if (read_record(&r) != TORN || !r.is_cut || !load(&r, r.at - PAGE)) {
        return 0;
    }
    const bool is_long = r.at % pages->segment_bytes == 0;
    struct page_header header;

    memset(&header, 0, sizeof header); /* with its padding */
    header.magic = r.header.magic;
    header.info = is_long ? HAS_LONG_HEADER : 0;
    header.timeline = r.header.timeline;
    header.lsn = r.at;
    memset(out, 0, PG_WAL_HEADER_BYTES);
    if (is_long) {
        if (!load(&r, r.at - pages->segment_bytes)) {
            return 0;
        }
        memcpy(out, r.page, LONG_HEADER_BYTES); /* for the system identifier and the sizes */
    }
    memcpy(out, &header, sizeof header);
    return r.at;
}

/* After a switch the rest of a segment has no pages. */
static uint64_t
last_page(struct reader *r, uint64_t first_lsn, uint64_t lsn)
{
    uint64_t low = first_lsn / PAGE;
    uint64_t high = lsn / PAGE;

    if (load(r, lsn)) {
        return high * PAGE;
    }
    while (high - low > 1) {
        const uint64_t middle = low + (high - low) / 2;

        *(load(r, middle * PAGE) ? &low : &high) = middle;
    }
    return low * PAGE;
}

/* Where the reading begins depends on the content alone, and on no other segment. */
uint32_t
pg_wal_digest(const struct pg_wal_pages *pages, uint64_t lsn, uint64_t *end_lsn)
{
    struct reader r = {.pages = pages};
    const uint64_t first_lsn = (lsn - 1) - (lsn - 1) % pages->segment_bytes;

    if (lsn <= pages->segment_bytes || !load(&r, first_lsn)) {
        return 0;
    }
    const uint64_t page_end_lsn = last_page(&r, first_lsn, lsn - 1) + PAGE;

    r.at = last_beginning(&r, first_lsn - 1, page_end_lsn < lsn ? page_end_lsn : lsn);
    if (r.at < first_lsn) {
        return 0;
    }
    for (enum outcome o = REPLACED; o != WHOLE || r.at < lsn;) {
        o = read_record(&r);
        if (o == TORN) {
            return 0;
        }
    }
    *end_lsn = r.at;
    return crc32c(r.digest, &r.at, sizeof r.at) | 1;
}

/* The first record of initdb follows no other either, and lies in segment 1. */
uint64_t
pg_wal_begins_anew(const uint8_t page[PAGE])
{
    struct page_header header;
    struct record_header first;
    uint32_t segment_bytes;

    memcpy(&header, page, sizeof header);
    memcpy(
        &segment_bytes, page + LONG_HEADER_BYTES - 2 * sizeof segment_bytes, sizeof segment_bytes);
    memcpy(&first, page + LONG_HEADER_BYTES, sizeof first);
    const bool is_anew = header.magic >> 8 == MAGIC_FAMILY &&
                         (header.info & CONTINUES_RECORD) == 0 && first.bytes >= sizeof first &&
                         first.previous_lsn == 0;

    return is_anew && header.lsn > segment_bytes ? header.lsn + LONG_HEADER_BYTES : 0;
}

/* The record has no blocks. Its data are an xl_xact_prepare, with `gidlen` counting the NUL. */
size_t
pg_wal_prepared_name_len(const struct pg_wal_pages *pages, uint64_t record_lsn)
{
    /* With their ids, 252 to 255: a top-level xid, an origin, and the long and the short length. */
    static const uint8_t FIELD_BYTES[] = {5, 3, 5, 2};
    struct reader r = {.pages = pages, .at = record_lsn};
    size_t at = 0;
    uint32_t magic;
    uint16_t gidlen;

    if (record_lsn % 8 != 0 || read_record(&r) != WHOLE) {
        return 0;
    }
    for (size_t i = 0; i < 3 && r.first[at] >= 252; i++) {
        at += FIELD_BYTES[r.first[at] - 252];
    }
    memcpy(&magic, r.first + at, sizeof magic);
    memcpy(&gidlen, r.first + at + (r.header.magic >= MAGIC_15 ? 54 : 46), sizeof gidlen);
    return magic == TWO_PHASE_MAGIC && gidlen > 0 ? gidlen - 1U : 0;
}
