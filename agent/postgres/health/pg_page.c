#include "agent/postgres/health/pg_page.h"

#include <stddef.h>
#include <string.h>

#define LANES 32
#define ROWS (PG_PAGE_BYTES / (LANES * sizeof(uint32_t)))
#define KNOWN_FLAGS 0x0007

/* The beginning of a page, in the byte order of the machine. */
struct header {
    uint32_t lsn[2];
    uint16_t checksum;
    uint16_t flags;
    uint16_t lower;
    uint16_t upper;
    uint16_t special;
};

/* The format of the checksum fixes these: see storage/checksum_impl.h of PostgreSQL. */
static const uint32_t SEEDS[LANES] = {
    0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
    0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
    0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
    0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756};

/* The page counts without its own checksum, and with two more rows of zeroes. */
static uint16_t
checksum_of(const uint8_t *page, uint32_t block)
{
    uint32_t words[ROWS + 2][LANES] = {{0}};
    uint32_t all = block;

    memcpy(words, page, PG_PAGE_BYTES);
    memset((uint8_t *)words + offsetof(struct header, checksum), 0, sizeof(uint16_t));
    for (size_t lane = 0; lane < LANES; lane++) {
        uint32_t sum = SEEDS[lane];

        for (size_t row = 0; row < ROWS + 2; row++) {
            sum ^= words[row][lane];
            sum = (sum * 16777619U) ^ (sum >> 17);
        }
        all ^= sum;
    }
    return (uint16_t)(all % 65535 + 1);
}

enum pg_page
pg_page_judge(const uint8_t page[PG_PAGE_BYTES], uint32_t block, bool has_checksums)
{
    static const uint8_t ZEROES[PG_PAGE_BYTES];
    struct header h;

    memcpy(&h, page, sizeof h);
    if (h.upper == 0) {
        return memcmp(page, ZEROES, PG_PAGE_BYTES) == 0 ? PG_PAGE_ZERO : PG_PAGE_INVALID;
    }
    if ((h.flags & ~KNOWN_FLAGS) != 0 || h.lower > h.upper || h.upper > h.special ||
        h.special > PG_PAGE_BYTES || h.special % 8 != 0) {
        return PG_PAGE_INVALID;
    }
    return has_checksums && h.checksum != checksum_of(page, block) ? PG_PAGE_INVALID
                                                                   : PG_PAGE_VALID;
}

uint64_t
pg_page_lsn(const uint8_t page[PG_PAGE_BYTES])
{
    struct header h;

    memcpy(&h, page, sizeof h);
    return (uint64_t)h.lsn[0] << 32 | h.lsn[1];
}
