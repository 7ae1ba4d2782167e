/*
 * Goal:   no bytes of a peer crash the decoder of agent/core/io/message.h, and what it reads is
 *         what the peer said: said again, also with more behind it that only a later version knows,
 *         it is the same.
 * Method: the first byte is the kind, the rest the message; written and read once more, a message
 *         has the same bytes.
 */
#include <string.h>

#include "agent/core/io/message.h"
#include "agent/core/io/mile_facts.h"
#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"

#define LATER_BYTES 9
#define BYTES_MAX (MESSAGE_BYTES_MAX + MILE_PIECE_MAX)

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct message m;
    static uint8_t first[BYTES_MAX + LATER_BYTES];
    static uint8_t second[BYTES_MAX];
    size_t n;

    if (len == 0 || agent_message_decode(&m, data[0], data + 1, len - 1) != HA_OK) {
        return 0;
    }
    fuzz_was_read = true;
    if (m.type == MESSAGE_UNKNOWN) {
        return 0;
    }
    n = agent_message_encode(&m, first, BYTES_MAX);
    REQUIRE(n > 0, "what was read can be said");
    memset(first + n, 0xee, LATER_BYTES);
    for (size_t more = 0; more <= LATER_BYTES; more += LATER_BYTES) {
        REQUIRE(agent_message_decode(&m, data[0], first, n + more) == HA_OK, "and be read again");
        REQUIRE(agent_message_encode(&m, second, sizeof second) == n &&
                    memcmp(first, second, n) == 0,
                "and is the same");
    }
    return 0;
}

/* Fills enough of it for each kind of field to be varied. */
static void
fill_status(struct status *s)
{
    *s = (struct status){
        .cluster_id = 1, .era = 2, .id = 3, .nonce = 4, .generation = 5, .reign = 6, .holder = 7};
    memcpy(s->name, "node1", 5);
    memcpy(s->why, "it follows 10.0.0.1", 19);
    s->lease_left_ms = -1;
    s->health = HEALTH_COUNT - 1;
    s->sync = SYNC_PHASE_COUNT - 1;
    s->raft_role = 2;
    s->pg.run = PG_RUN_UP;
    s->pg.data = PG_DATA_STANDBY;
    s->pg.timeline = 9;
    memcpy(s->pg.upstream, "10.0.0.1", 8);
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    struct message m = {.type = (uint8_t)(n + 1)};

    if (m.type >= MESSAGE_TYPE_COUNT) {
        return 0;
    }
    if (m.type == MESSAGE_STATUS) {
        fill_status(&m.status);
    } else if (m.type == MESSAGE_PROBE) {
        m.probe = (struct probe){.id = 1, .nonce = 2, .digest = 3, .name = "node1"};
    } else if (m.type == MESSAGE_PROBE_ANSWER) {
        m.probe_answer = (struct probe_answer){.asked = 1, .your_id = 2, .is_server = true};
    } else if (m.type == MESSAGE_MILE_PIECE) {
        m.mile_piece = (struct mile_piece){1, 2, 3, true, (const uint8_t *)"WAL", 3};
    }
    out[0] = m.type;
    return 1 + agent_message_encode(&m, out + 1, size - 1);
}
