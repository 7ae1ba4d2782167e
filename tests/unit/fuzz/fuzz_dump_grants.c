/*
 * Goal:   the copy of a dump has the dump's length, and differs from it only by blanks.
 * Method: the bytes are a dump in the custom format.
 */
#include <stdlib.h>

#include "base/memory.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hactl/app/dump_grants.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *const dump = scratch_text(data, len);
    char *copy = NULL;
    size_t copy_len = 0;
    FILE *from = MUST(fmemopen(dump, len, "r"));
    FILE *to = MUST(open_memstream(&copy, &copy_len));

    REQUIRE(dump_grants_omit(from, to, "ro") && copy_len == len, "the copy is complete");
    for (size_t i = 0; i < len; i++) {
        REQUIRE(copy[i] == dump[i] || copy[i] == ' ', "everything else keeps its place");
    }
    (void)fclose(from);
    (void)fclose(to);
    free(copy);
    free(dump);
    return 0;
}
