/*
 * pg_page.h - would PostgreSQL accept this page of a table or an index?
 *
 * The checks are those of the server's own read, and the same in PostgreSQL 13 to 19. Pure.
 */
#ifndef HA_POSTGRES_PG_PAGE_H
#define HA_POSTGRES_PG_PAGE_H

#include <stdbool.h>
#include <stdint.h>

#define PG_PAGE_BYTES 8192
#define PG_SEGMENT_PAGES 131072 /* in each file of a relation */

enum pg_page {
    PG_PAGE_VALID = 0,
    PG_PAGE_ZERO, /* valid too: a relation grows by such pages */
    PG_PAGE_INVALID,
};

/* `block` counts from the beginning of the relation. */
enum pg_page pg_page_judge(const uint8_t page[PG_PAGE_BYTES], uint32_t block, bool has_checksums);

/* Where the WAL record ends that last changed the page. */
uint64_t pg_page_lsn(const uint8_t page[PG_PAGE_BYTES]);

#endif
