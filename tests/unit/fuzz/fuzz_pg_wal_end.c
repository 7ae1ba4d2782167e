/*
 * Goal:   no pages in pg_wal crash or hang the search for its end, and the end lies within them.
 * Method: the first two bytes say how much is known to be flushed, the rest are the pages.
 */
#include <string.h>

#include "agent/postgres/wal/pg_wal_end.h"
#include "base/require.h"
#include "tests/lib/wal_writer.h"
#include "tests/unit/fuzz/fuzz.h"

#define SEGMENT_BYTES (2 * PG_WAL_PAGE_BYTES)
#define FIRST_LSN SEGMENT_BYTES
#define RECORD_LSN (FIRST_LSN + 40)

struct input {
    const uint8_t *bytes;
    size_t len;
};

static bool
read_page(void *data, uint64_t lsn, uint8_t page[PG_WAL_PAGE_BYTES])
{
    const struct input *in = data;
    const uint64_t at = lsn - FIRST_LSN;

    if (at >= in->len) {
        return false;
    }
    memset(page, 0, PG_WAL_PAGE_BYTES);
    memcpy(
        page, in->bytes + at, in->len - at < PG_WAL_PAGE_BYTES ? in->len - at : PG_WAL_PAGE_BYTES);
    return true;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    if (len < 2) {
        return 0;
    }
    struct input in = {data + 2, len - 2};
    const struct pg_wal_pages pages = {&in, read_page, SEGMENT_BYTES};
    uint64_t torn_lsn;
    const uint64_t end =
        pg_wal_end(&pages, RECORD_LSN, FIRST_LSN + data[0] + 256U * data[1], &torn_lsn);

    REQUIRE(end == 0 || (end > RECORD_LSN && end % 8 == 0 && end < FIRST_LSN + len + SEGMENT_BYTES),
            "the end is that of a record which is there");
    const uint64_t recoverable = pg_wal_recoverable_end(&pages, RECORD_LSN, &torn_lsn);

    REQUIRE(recoverable >= RECORD_LSN && recoverable < FIRST_LSN + len + SEGMENT_BYTES,
            "a recovery ends in the WAL which is there");
    const uint64_t received = FIRST_LSN + PG_WAL_PAGE_BYTES * (1U + data[0] % 4);
    uint8_t page[PG_WAL_PAGE_BYTES];
    const uint64_t voided = pg_wal_voiding_header(&pages, RECORD_LSN, page);

    REQUIRE(pg_wal_whole_end(&pages, RECORD_LSN, received) <= received,
            "no more is whole than was received");
    REQUIRE(voided % PG_WAL_PAGE_BYTES == 0 && (voided == 0 || voided > RECORD_LSN),
            "only a page behind the fork is voided");
    fuzz_was_read = end != 0;
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct wal_writer w = {out + 2, FIRST_LSN, SEGMENT_BYTES, FIRST_LSN, 0, false};

    if (n > 1) {
        return 0;
    }
    memset(out, 0, size);
    wal_writer_add(&w, 100, false);
    wal_writer_add(&w, n == 0 ? 30 : PG_WAL_PAGE_BYTES, false);
    const size_t len = 2 + (w.lsn - FIRST_LSN) + 24;

    wal_writer_add(&w, 24, true);
    return len;
}
