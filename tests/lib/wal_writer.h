/*
 * wal_writer.h - WAL in memory, laid out as PostgreSQL does it, for tests that damage it.
 */
#ifndef HA_TESTS_LIB_WAL_WRITER_H
#define HA_TESTS_LIB_WAL_WRITER_H

#include <stdbool.h>
#include <stdint.h>

struct wal_writer {
    uint8_t *bytes;     /* zero at first, and large enough */
    uint64_t first_lsn; /* of bytes[0]: the beginning of a segment */
    uint32_t segment_bytes;
    uint64_t lsn; /* where the last record ends */
    uint64_t record_lsn;
    bool replaces; /* the next page says that the record which was to continue there is void */
};

/* A record of so many bytes in all; after a switch the next one begins a segment. */
void wal_writer_add(struct wal_writer *w, uint32_t bytes, bool is_switch);

#endif
