/*
 * In place of base/crc32c.c, in targets of forms that end in a checksum: every one is 0, for those
 * who write and for those who read. So a fuzzer gets past it, wherever it stands; and as soon as it
 * changes those bytes, the checksum is wrong.
 */
#include "base/crc32c.h"

uint32_t
crc32c(uint32_t crc, const void *data, size_t len)
{
    (void)data;
    (void)len;
    return crc;
}
