/*
 * Goal:   what a gateway sends is refused, or has a name that is fit for the log.
 * Method: the bytes are the body of POST /hawser/quiet, and the query of GET /hawser/stream.
 */
#include <ctype.h>
#include <string.h>

#include "agent/api/gateway/api_hold.h"
#include "tests/unit/fuzz/fuzz.h"

static void
check(bool is_taken, const char name[POOLER_NAME_MAX], struct api_answer *refusal)
{
    if (!is_taken) {
        REQUIRE(refusal->http.status == 400, "a refusal says so");
        api_answer_free(refusal);
        return;
    }
    REQUIRE(memchr(name, 0, POOLER_NAME_MAX) != NULL, "a name ends");
    for (const char *c = name; *c != 0; c++) {
        REQUIRE(isgraph((unsigned char)*c), "a name is printable");
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char text[HTTP_TARGET_MAX] = "";
    const struct http_request request = {
        .query = text, .body = text, .body_len = len % sizeof text};
    struct api_answer refusal = {0};
    struct pooler_word word = {0};

    if (len > 0) {
        memcpy(text, data, request.body_len);
    }
    check(api_hold_parse_word(&request, &word, &refusal), word.name, &refusal);
    check(api_hold_parse_name(&request, word.name, &refusal), word.name, &refusal);
    return 0;
}
