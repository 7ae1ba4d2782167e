#include "tests/lib/wal_writer.h"

#include <stdlib.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/require.h"

#define PAGE 8192

static void
begin_page(struct wal_writer *w, uint32_t rest)
{
    const bool is_long = w->lsn % w->segment_bytes == 0;
    const uint16_t head[2] = {0xd110, (uint16_t)((rest != 0) | is_long << 1 | w->replaces << 3)};
    uint8_t *page = w->bytes + (w->lsn - w->first_lsn);

    memset(page, 0, PAGE);
    memcpy(page, head, sizeof head);
    memcpy(page + 8, &w->lsn, 8);
    memcpy(page + 16, &rest, 4);
    if (is_long) {
        memcpy(page + 32, (uint32_t[]){w->segment_bytes, PAGE}, 8);
    }
    w->replaces = false;
    w->lsn += is_long ? 40 : 24;
}

void
wal_writer_add(struct wal_writer *w, uint32_t bytes, bool is_switch)
{
    uint8_t *record = calloc(1, bytes);

    REQUIRE(record != NULL && bytes >= 24, "a record has a header");
    memset(record + 24, (int)(w->lsn >> 3 & 0x7f) + 1, bytes - 24);
    memcpy(record, &bytes, 4);
    memcpy(record + 8, &w->record_lsn, 8);
    record[16] = is_switch ? 0x40 : 0;
    const uint32_t crc = crc32c(crc32c(0, record + 24, bytes - 24), record, 20);

    memcpy(record + 20, &crc, 4);
    for (uint32_t i = 0; i < bytes; i++) {
        if (w->lsn % PAGE == 0) {
            begin_page(w, i == 0 ? 0 : bytes - i);
        }
        w->record_lsn = i == 0 ? w->lsn : w->record_lsn;
        w->bytes[w->lsn++ - w->first_lsn] = record[i];
    }
    const uint64_t unit = is_switch ? w->segment_bytes : 8;

    w->lsn = (w->lsn + unit - 1) / unit * unit;
    free(record);
}
