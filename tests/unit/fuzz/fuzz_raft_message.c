/*
 * Goal:   no bytes of a peer crash the decoder of raft/message.h, or give libraft what it does not
 *         check; what is read is what the peer said: said again, it is the same.
 * Method: written and read once more, a message has the same bytes.
 */
#include <string.h>

#include "base/level.h"
#include "base/require.h"
#include "raft/message.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/story.h"

#define FROM 11
#define TO 12

/* libraft leaves the padding of a configuration as the heap has it: only lengths are compared. */
static bool
has_padding(const struct raft_message *m)
{
    return m->type == RAFT_IO_INSTALL_SNAPSHOT;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static uint8_t first[MESSAGE_BYTES_MAX];
    static uint8_t second[MESSAGE_BYTES_MAX];
    struct raft_message m;
    struct raft_message again;
    uint64_t to;
    unsigned n;

    if (message_decode(&m, &to, data, len) != HA_OK) {
        return 0;
    }
    fuzz_was_read = true;
    const size_t size = message_encode(&m, m.server_id, to, first, sizeof first, &n);
    REQUIRE(size > 0, "what was read can be said");
    REQUIRE(message_decode(&again, &to, first, size) == HA_OK, "and be read again");
    REQUIRE(message_encode(&again, again.server_id, to, second, sizeof second, &n) == size &&
                (has_padding(&m) || memcmp(first, second, size) == 0),
            "and is the same");
    message_free(&m);
    message_free(&again);
    return 0;
}

/* ---- seeds ---- */

static size_t
say_entries(struct raft_message *m, const struct raft_buffer *members, uint8_t *out, size_t size)
{
    uint8_t bytes[COMMAND_BYTES_MAX];
    struct command c;
    unsigned pick;
    unsigned n;

    REQUIRE(story_command(4, &c, &pick), "there is a command");
    struct raft_entry entries[2] = {
        {.term = 3, .type = RAFT_CHANGE, .buf = *members},
        {.term = 4,
         .type = RAFT_COMMAND,
         .buf = {bytes, command_encode(&c, LEVEL_LOWEST, bytes, sizeof bytes)}}};

    m->append_entries.term = 4;
    m->append_entries.prev_log_index = 2;
    m->append_entries.prev_log_term = 3;
    m->append_entries.leader_commit = 4;
    m->append_entries.entries = entries;
    m->append_entries.n_entries = 2;
    return message_encode(m, FROM, TO, out, size, &n);
}

static size_t
say_snapshot(struct raft_message *m,
             const struct raft_configuration *members,
             uint8_t *out,
             size_t size)
{
    char data[] = "16 bytes of it.";
    unsigned n;

    m->install_snapshot.term = 4;
    m->install_snapshot.last_index = 9;
    m->install_snapshot.last_term = 3;
    m->install_snapshot.conf_index = 1;
    m->install_snapshot.conf = *members;
    m->install_snapshot.data = (struct raft_buffer){data, sizeof data};
    return message_encode(m, FROM, TO, out, size, &n);
}

static size_t
say_small(struct raft_message *m, uint8_t *out, size_t size)
{
    unsigned n;

    if (m->type == RAFT_IO_REQUEST_VOTE) {
        m->request_vote.term = 4;
        m->request_vote.candidate_id = FROM;
        m->request_vote.pre_vote = true;
    } else if (m->type == RAFT_IO_REQUEST_VOTE_RESULT) {
        m->request_vote_result.term = 4;
        m->request_vote_result.vote_granted = true;
    } else if (m->type == RAFT_IO_TIMEOUT_NOW) {
        m->timeout_now.term = 4;
    } else {
        m->append_entries_result.term = 4;
        m->append_entries_result.last_log_index = 7;
    }
    return message_encode(m, FROM, TO, out, size, &n);
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const unsigned short TYPES[] = {RAFT_IO_APPEND_ENTRIES,
                                           RAFT_IO_INSTALL_SNAPSHOT,
                                           RAFT_IO_REQUEST_VOTE,
                                           RAFT_IO_REQUEST_VOTE_RESULT,
                                           RAFT_IO_APPEND_ENTRIES_RESULT,
                                           RAFT_IO_TIMEOUT_NOW};
    struct raft_configuration members;
    struct raft_buffer encoded = {0};
    struct raft_message m = {0};
    size_t len;

    if (n >= HA_COUNT_OF(TYPES)) {
        return 0;
    }
    raft_configuration_init(&members);
    REQUIRE(raft_configuration_add(&members, FROM, "10.0.0.1", RAFT_VOTER) == 0 &&
                raft_configuration_encode(&members, &encoded) == 0,
            "there is memory for a test");
    m.type = TYPES[n];
    len = m.type == RAFT_IO_APPEND_ENTRIES     ? say_entries(&m, &encoded, out, size)
          : m.type == RAFT_IO_INSTALL_SNAPSHOT ? say_snapshot(&m, &members, out, size)
                                               : say_small(&m, out, size);
    raft_configuration_close(&members);
    raft_free(encoded.base);
    return len;
}
