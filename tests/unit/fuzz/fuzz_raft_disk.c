/*
 * Goal:   no files of a Raft log end an agent when it starts with them, whatever configurations,
 *         commands and states they hold: it refuses with words, or runs.
 * Method: log_files.h makes a directory of the bytes, in which one node is the only voter as a
 *         rule: it commits and applies what it finds.
 */
#include "base/require.h"
#include "tests/lib/raft_alone.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/log_files.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct err err = {0};
    struct alone *const node = alone_on(log_files_disk(data, len), &err);

    if (node == NULL) {
        REQUIRE(err.text[0] != '\0', "a refusal has words");
        return 0;
    }
    alone_wait(node, 1000);
    fuzz_was_read = node->n_applied > 0;
    alone_free(node);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    return log_files_seed(n, ALONE_ID, out, size);
}
