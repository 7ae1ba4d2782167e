/*
 * Goal:   no file DIR/state ends an agent: it is only a memory, so whatever is wrong with it, there
 *         is none; and what it holds is a state that the core can begin with.
 * Method: the bytes are the file.
 */
#include <string.h>

#include "base/require.h"
#include "store/disk/durable.h"
#include "store/state/state_check.h"
#include "tests/lib/fs_mem.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/story.h"

#define DIR "/state"
#define PATH DIR "/state"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct state empty;
    static struct state state;
    struct fs_mem *const disk = fs_mem_new(1);
    uint64_t index = 0;

    state_init(&empty);
    REQUIRE(state_cache_save(fs_mem_fs(disk), DIR, &empty, 1) == HA_OK, "an empty disk takes it");
    fs_mem_put(disk, PATH, data, len);
    if (state_cache_load(fs_mem_fs(disk), DIR, &state, &index, NULL) == HA_OK) {
        fuzz_was_read = true;
        REQUIRE(state_fault(&state) == NULL, "only a whole state is remembered");
        REQUIRE(state_cache_save(fs_mem_fs(disk), DIR, &state, index) == HA_OK, "it can be kept");
    }
    fs_mem_free(disk);
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct fs_mem *const disk = fs_mem_new(1);
    struct state state;
    const uint8_t *file;
    size_t len = 0;

    if (story_state(n * 13, &state)) {
        REQUIRE(state_cache_save(fs_mem_fs(disk), DIR, &state, 9) == HA_OK, "it can be kept");
        file = fs_mem_bytes(disk, PATH, &len);
        REQUIRE(len <= size, "an input has room for it");
        memcpy(out, file, len);
    }
    fs_mem_free(disk);
    return len;
}
