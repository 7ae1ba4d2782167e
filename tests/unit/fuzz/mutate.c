/* libFuzzer's own changes, and now and then the one that a later version makes: a longer block. */
#include "tests/unit/fuzz/fuzz.h"

size_t LLVMFuzzerMutate(uint8_t *data, size_t len, size_t size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t len, size_t size, unsigned seed);

size_t
LLVMFuzzerCustomMutator(uint8_t *data, size_t len, size_t size, unsigned seed)
{
    if (seed % 8 == 0 && len > 2) {
        const size_t longer = fuzz_lengthen(data, len, size, seed / 8 % len, 1 + seed % 11);

        if (longer > len) {
            return longer;
        }
    }
    return LLVMFuzzerMutate(data, len, size);
}
