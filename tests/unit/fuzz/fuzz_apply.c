/*
 * Goal:   no log crashes a member: whatever commands are decoded and applied, the state stays one
 *         that state_fault() accepts, and a member that got it as a snapshot has the same.
 * Method: a list of commands as bytes. Before each stand its length, and what of it is taken from
 *         the state (story.h), for a compare-and-set is never guessed. A second member hears the
 *         same, and now and then gets a snapshot instead.
 */
#include <string.h>

#include "base/codec.h"
#include "base/require.h"
#include "store/commands/apply.h"
#include "store/commands/snapshot.h"
#include "store/state/state_check.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/story.h"

#define CATCH_UP 8U /* beside story.h's */

static struct state state;
static struct state twin;

/* The second member was down, and gets a snapshot of what the first one knows. */
static void
catch_up(void)
{
    static uint8_t bytes[SNAPSHOT_BYTES_MAX];
    const size_t len = snapshot_encode(&state, bytes, sizeof bytes);

    memset(&twin, 0xa5, sizeof twin);
    REQUIRE(snapshot_decode(&twin, bytes, len) == HA_OK, "what was applied can be kept");
}

static int
apply(const uint8_t *bytes, size_t len, unsigned fields, unsigned pick)
{
    static uint8_t said[COMMAND_BYTES_MAX + DOCUMENT_BYTES_MAX];
    struct command c;
    int rc = command_decode(&c, bytes, len);

    if (rc == HA_OK) {
        story_fit(&c, &state, fields, pick);
        len = command_encode(&c, c.level, said, sizeof said);
        REQUIRE(len > 0, "what was read can be said");
        bytes = said;
    }
    rc = apply_bytes(&state, bytes, len);
    REQUIRE(apply_bytes(&twin, bytes, len) == rc, "every member gives the same answer");
    REQUIRE(memcmp(&state, &twin, sizeof state) == 0, "and has the same state");
    REQUIRE(state_fault(&state) == NULL, state_fault(&state));
    return rc;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct codec_reader r;
    unsigned n_applied = 0;

    codec_reader_init(&r, data, len);
    state_init(&state);
    state_init(&twin);
    while (r.left > 0) {
        const unsigned fields = codec_get_u8(&r);
        const unsigned pick = codec_get_u8(&r);
        const struct codec_reader command = codec_get_block(&r);

        if (r.failed) {
            return 0;
        }
        if ((fields & CATCH_UP) != 0) {
            catch_up();
        }
        n_applied += apply(command.at, command.left, fields, pick) == HA_OK;
    }
    fuzz_was_read = n_applied > 0;
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct codec_writer w;
    struct command c;
    unsigned pick;

    codec_writer_init(&w, out, size);
    for (unsigned i = 0; i < 9 * (n + 1); i++) {
        uint8_t bytes[COMMAND_BYTES_MAX];

        if (!story_command(i, &c, &pick) || !story_state(i, &state)) {
            return 0;
        }
        codec_put_u8(&w, (uint8_t)(i % 5 == 4 ? STORY_ALL | CATCH_UP : STORY_ALL));
        codec_put_u8(&w, (uint8_t)pick);
        const size_t at = codec_begin_block(&w);
        codec_put_bytes(&w, bytes, command_encode(&c, state_level(&state), bytes, sizeof bytes));
        codec_end_block(&w, at);
    }
    return w.failed ? 0 : w.len;
}
