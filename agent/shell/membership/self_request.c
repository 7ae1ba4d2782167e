#include "agent/shell/membership/self_request.h"

#include <string.h>

struct self_request
self_request_parse(const char *bytes, size_t len)
{
    static const char LIVENESS[] = " /liveness";
    const size_t begin = sizeof SELF_WORD_PREFIX - 1;
    struct self_request request = {.word = ""};

    request.is_liveness = len > 0 && memmem(bytes, len, LIVENESS, sizeof LIVENESS - 1) != NULL;
    if (len >= begin + SELF_WORD_CHARS && memcmp(bytes, SELF_WORD_PREFIX, begin) == 0) {
        memcpy(request.word, bytes + begin, SELF_WORD_CHARS);
        if (strspn(request.word, "0123456789abcdef") != SELF_WORD_CHARS) {
            request.word[0] = 0;
        }
    }
    return request;
}
