/*
 * Goal:   whatever is sent to an agent that looks for its address, a word is one that was sent.
 * Method: the bytes are the request.
 */
#include <string.h>

#include "agent/shell/membership/self_request.h"
#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct self_request request = self_request_parse((const char *)data, len);
    const size_t n = strlen(request.word);

    REQUIRE(n == 0 || (n == SELF_WORD_CHARS && memmem(data, len, request.word, n) != NULL),
            "a word is whole, and was sent");
    return 0;
}
