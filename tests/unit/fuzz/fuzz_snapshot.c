/*
 * Goal:   no bytes of a disk or a peer crash the decoder of store/commands/snapshot.h; a state that
 *         passes state_fault() can be kept, and is then the same, byte by byte.
 * Method: the bytes are the snapshot.
 */
#include <string.h>

#include "base/require.h"
#include "store/commands/snapshot.h"
#include "store/state/state_check.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/story.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    static struct state state;
    static struct state again;
    size_t n;

    if (snapshot_decode(&state, data, len) != HA_OK || state_fault(&state) != NULL) {
        return 0;
    }
    fuzz_was_read = true;
    n = snapshot_encode(&state, bytes, sizeof bytes);
    REQUIRE(n > 0, "every state fits");
    REQUIRE(snapshot_decode(&again, bytes, n) == HA_OK, "what was kept can be read");
    REQUIRE(memcmp(&state, &again, sizeof state) == 0, "and is the same");
    return 0;
}

/* Ever longer histories of one cluster. */
size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct state state;

    if (!story_state(n * 13, &state)) {
        return 0;
    }
    return snapshot_encode(&state, out, size);
}
