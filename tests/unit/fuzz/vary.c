/* What both ways to run a target share: the change that a later version makes. */
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"

bool fuzz_was_read;

static size_t
block_end(const uint8_t *data, size_t at)
{
    return at + 2 + data[at] + 256U * data[at + 1];
}

size_t
fuzz_lengthen(uint8_t *data, size_t len, size_t size, size_t at, size_t n)
{
    size_t end;

    if (at + 2 > len || size - len < n) {
        return len;
    }
    end = block_end(data, at);
    if (end == at + 2 || end > len) {
        return len;
    }
    for (size_t i = 0; i <= at; i++) {
        const size_t outer = block_end(data, i);

        if (outer >= end && outer <= len) {
            const size_t grown = outer - i - 2 + n;

            data[i] = (uint8_t)grown;
            data[i + 1] = (uint8_t)(grown >> 8);
            i++; /* lengths do not overlap */
        }
    }
    memmove(data + end + n, data + end, len - end);
    memset(data + end, 0xee, n);
    return len + n;
}
