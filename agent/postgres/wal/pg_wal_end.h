/*
 * pg_wal_end.h - where the last whole record of a timeline ends, found from its pages.
 *
 * The layout of pages and record headers is that of PostgreSQL 13 to 19, with pages of 8 kB.
 * Pure: no clock, no files, no allocation. Fit for hostile input.
 */
#ifndef HA_POSTGRES_PG_WAL_END_H
#define HA_POSTGRES_PG_WAL_END_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PG_WAL_PAGE_BYTES 8192
#define PG_WAL_HEADER_BYTES 40       /* of a page, at most */
#define PG_WAL_SEGMENT_MIN (1 << 20) /* bytes; the size is a power of two */
#define PG_WAL_SEGMENT_MAX (1 << 30)

struct pg_wal_pages {
    void *data;
    /* What lies where the page at `lsn` belongs; false when nothing does. */
    bool (*read)(void *data, uint64_t lsn, uint8_t page[PG_WAL_PAGE_BYTES]);
    uint32_t segment_bytes; /* a multiple of the page */
};

/* The page is the one at `lsn`, and not what a recycled segment had there. */
bool pg_wal_page_is_at(const uint8_t page[PG_WAL_PAGE_BYTES], uint64_t lsn);

/* The first page of a segment names that size, and that of PG_WAL_PAGE_BYTES. */
bool pg_wal_has_sizes(const uint8_t page[PG_WAL_PAGE_BYTES], uint32_t segment_bytes);

/*
 * A record begins at `record_lsn`. All up to `flushed_lsn` is known to be whole, and is skipped; of
 * each later record the length, the link to the one before and the CRC are checked, as recovery
 * does. Returns 0 when not even the first record is whole. *torn_lsn is the last boundary of a page
 * up to which a record behind that end may have been flushed.
 */
uint64_t pg_wal_end(const struct pg_wal_pages *pages,
                    uint64_t record_lsn,
                    uint64_t flushed_lsn,
                    uint64_t *torn_lsn);

/* The same for a recovery that begins at `redo_lsn`: nothing is skipped. */
uint64_t
pg_wal_recoverable_end(const struct pg_wal_pages *pages, uint64_t redo_lsn, uint64_t *torn_lsn);

/*
 * A standby has replayed up to `record_lsn`, and has WAL up to `received_lsn`. Returns where the
 * record begins that this end cuts, or the end itself if it cuts none; 0 if the last records are
 * damaged. Earlier records are not read.
 */
uint64_t
pg_wal_whole_end(const struct pg_wal_pages *pages, uint64_t record_lsn, uint64_t received_lsn);

/*
 * If the record at `record_lsn` lacks a page: returns that page's position, and makes a header for
 * that page which continues no record. Otherwise 0.
 */
uint64_t pg_wal_voiding_header(const struct pg_wal_pages *pages,
                               uint64_t record_lsn,
                               uint8_t out[PG_WAL_HEADER_BYTES]);

/*
 * Of the last records up to the first one that ends at `lsn` or later; *end_lsn is that end. Equal
 * WAL gives equal digests. 0 if those records are not whole, so that damage is no difference.
 */
uint32_t pg_wal_digest(const struct pg_wal_pages *pages, uint64_t lsn, uint64_t *end_lsn);

/* Of the first page of a segment: the position of its first record, if pg_resetwal wrote that. */
uint64_t pg_wal_begins_anew(const uint8_t page[PG_WAL_PAGE_BYTES]);

/* The length of the name in the PREPARE record at `record_lsn`; 0 if there is no such record. */
size_t pg_wal_prepared_name_len(const struct pg_wal_pages *pages, uint64_t record_lsn);

#endif
