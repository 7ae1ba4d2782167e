/*
 * Goal:   no bytes on PCP's port reach Pgpool as a change of its own table, only a well-formed
 *         request changes ours, and a corrected report keeps its shape.
 * Method: the first byte is the size of each read. The others are a client's requests, and then one
 *         answer of Pgpool. What Pgpool would have read is split into messages a second time.
 */
#include <string.h>
#include <sys/param.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/pgpool/pcp/table_pcp.h"

#define NODES 3

const unsigned fuzz_n_random = 2000;

/* In a seed, a bar stands for a NUL. */
size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const char *const SEEDS[] = {
        "\001C|||\0060|J|||\0100 |nD|||\0060|L|||\004",
        "\100C|||\0062|j|||\0102 |sd|||\0062|X|||\004",
        "\100i||||NodeInfo|10.0.0.1|5432|3|0|unknown|0.5|3|unknown|0|||1700000000|",
        "\100h||||CommandComplete|1|10.0.0.1|5432|down|standby|2020-01-01 00:00:00|0|",
        "\100p||||ProcessInfo|77|2020-01-01 00:00:00|1|0|0|shop|app|",
        "\100b||||ProcessConfig|backend_status1|down|status|",
    };
    const size_t len = n < sizeof SEEDS / sizeof SEEDS[0] ? MIN(size, strlen(SEEDS[n])) : 0;

    for (size_t i = 0; i < len; i++) {
        out[i] = SEEDS[n][i] == '|' ? 0 : (uint8_t)SEEDS[n][i];
    }
    return len;
}

static bool
is_well_formed(const uint8_t *body, size_t n)
{
    for (; n > 1 && body[0] == '0' && body[1] >= '0'; n--) {
        body++;
    }
    return n >= 2 && body[0] >= '0' && body[0] < '0' + NODES &&
           ((n == 2 && body[1] == 0) ||
            (n == 4 && (memcmp(body + 1, " \0n", 3) == 0 || memcmp(body + 1, " \0s", 3) == 0)));
}

static void
carry_out(struct table *table, const struct stream *requests, const uint8_t *message)
{
    const struct table_order order = table_pcp_order(requests, table);
    uint8_t answer[TABLE_PCP_MAX];
    const size_t size = table_pcp_answer(&order, answer);

    REQUIRE(message_size(answer) == size, "an answer has the length that it claims");
    if (order.refusal != NULL) {
        REQUIRE((order.change.attach | order.change.detach | order.change.promote) == 0,
                "a refused request changes nothing");
        return;
    }
    REQUIRE(is_well_formed(message + MESSAGE_HEAD_SIZE, message_size(message) - MESSAGE_HEAD_SIZE),
            "a malformed request is refused");
    (void)table_apply(table, order.change);
    const struct table_sets sets = table->sets;

    REQUIRE(sets.attached >> NODES == 0 && (sets.primary & ~sets.attached) == 0 &&
                (sets.primary & (sets.primary - 1)) == 0,
            "only nodes are attached, and at most one of them is the primary");
    fuzz_was_read = true;
}

static void
read_requests(struct table *table, const uint8_t *data, size_t len, size_t step)
{
    static uint8_t given[FUZZ_INPUT_MAX];
    struct stream requests = {0};

    memcpy(given, data, len);
    for (size_t at = 0, start = 0; at < len;) {
        const size_t n = MIN(MIN(step, len - at), stream_missing(&requests));

        if (!table_pcp_take(&requests, given + at, n)) {
            return;
        }
        at += n;
        const bool has_head = at - start >= MESSAGE_HEAD_SIZE;
        const bool is_whole = has_head && at - start == message_size(given + start);
        const bool is_permitted = table_pcp_is_permission(&requests, 'l');

        REQUIRE(!has_head || message_size(given + start) <= TABLE_PCP_MAX, "Pgpool keeps in step");
        REQUIRE(memchr("CDdJj", given[start], 5) == NULL, "Pgpool's own table never changes");
        REQUIRE(is_permitted == (is_whole && given[start] != data[start]) &&
                    !table_pcp_is_permission(&requests, 'E'),
                "only the answer to a whole, replaced request permits a change");
        if (is_permitted) {
            carry_out(table, &requests, data + start);
        }
        start = is_whole ? at : start;
    }
}

static size_t
count_texts(const uint8_t *message, size_t size)
{
    size_t n = 0;

    for (size_t at = MESSAGE_HEAD_SIZE; at < size; at++) {
        n += message[at] == 0;
    }
    return n;
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static union {
        struct admission_page page;
        uint8_t room[sizeof(struct admission_page) + sizeof(struct session_slot)];
    } shared;
    struct admission_page *page = &shared.page;
    uint8_t out[TABLE_PCP_MAX];

    if (len < 2 || len > FUZZ_INPUT_MAX) {
        return 0;
    }
    page->table = (struct table){
        .port = 5432, .writer = 2, .n_nodes = NODES, .nodes = {"10.0.0.0", "10.0.0.1", "::2"}};
    (void)table_apply(&page->table, (struct table_change){.attach = 2});
    page->n_slots = 1;
    page->slots[0].pid = 77;
    page->slots[0].joined = 2;
    read_requests(&page->table, data + 1, len - 1, MAX(data[0], 1U));
    const size_t size = table_pcp_amend(page, data + 1, len - 1, out);

    REQUIRE(size == 0 || (out[0] == data[1] && message_size(out) == size &&
                          count_texts(out, size) == count_texts(data + 1, len - 1)),
            "a corrected answer has its type, its length and all its texts");
    fuzz_was_read |= size > 0;
    return 0;
}
