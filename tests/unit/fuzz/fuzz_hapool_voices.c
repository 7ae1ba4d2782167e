/*
 * Goal:   whatever agents say, a gateway gets only addresses, and no hold beyond its bound.
 * Method: each line is the next agent's picture, a second later.
 */
#include <string.h>

#include "tests/unit/fuzz/fuzz.h"
#include "tools/hapool/agents/fact.h"
#include "tools/hapool/agents/hold.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct hapool_config config = {.nodes = {"10.0.0.1", "10.0.0.2"}, .n_nodes = 2};
    struct voices voices = {0};
    struct hold hold = {0};
    struct hapool_fact fact;

    for (size_t at = 0, i = 0; at < len; i++) {
        const uint8_t *end = memchr(data + at, '\n', len - at);
        const size_t n = end == NULL ? len - at : (size_t)(end - data) - at;
        json_t *picture = json_loadb((const char *)data + at, n, 0, NULL);
        const int64_t now = (int64_t)i * 1000;

        voice_hear(&voices.at[i % 3], picture, now);
        json_decref(picture);
        hold_follow(&hold, voices_weigh(&voices, &config, now, &fact), now, &fact);
        REQUIRE(fact.primary[0] == 0 || hapool_is_address(fact.primary), "it is an address");
        REQUIRE(config.n_nodes + fact.n_new <= HAPOOL_NODES_MAX, "new servers fit");
        REQUIRE(fact.hold_until <= now + HOLD_LONGEST_MS, "a hold is bounded");
        at += n + 1;
    }
    voices_free(&voices);
    return 0;
}
