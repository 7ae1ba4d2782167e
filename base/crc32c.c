#include "base/crc32c.h"

#define POLYNOMIAL 0x82f63b78U /* reflected */
#define SLICES 8

/* Row k has the effect of a byte that k more bytes follow. A primary reads all its WAL since the
 * last checkpoint before it starts, so eight bytes are taken at a time. */
static uint32_t table[SLICES][256];

__attribute__((constructor)) static void
fill_table(void)
{
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;

        for (int bit = 0; bit < 8 * SLICES; bit++) {
            crc = crc >> 1 ^ ((crc & 1) != 0 ? POLYNOMIAL : 0);
            if (bit % 8 == 7) {
                table[bit / 8][byte] = crc;
            }
        }
    }
}

uint32_t
crc32c(uint32_t crc, const void *data, size_t len)
{
    const uint8_t *at = data;

    crc = ~crc;
    for (; len >= SLICES; len -= SLICES, at += SLICES) {
        crc = table[7][at[0] ^ (crc & 0xff)] ^ table[6][at[1] ^ (crc >> 8 & 0xff)] ^
              table[5][at[2] ^ (crc >> 16 & 0xff)] ^ table[4][at[3] ^ crc >> 24] ^ table[3][at[4]] ^
              table[2][at[5]] ^ table[1][at[6]] ^ table[0][at[7]];
    }
    for (; len > 0; len--, at++) {
        crc = table[0][*at ^ (crc & 0xff)] ^ crc >> 8;
    }
    return ~crc;
}
