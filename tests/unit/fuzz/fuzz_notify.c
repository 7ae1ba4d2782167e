/*
 * Goal:   no notification URL and no reply of a notification service crashes an agent.
 * Method: the first line of the bytes is a URL, and the others are what curl prints for it.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/events/notify/reply.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct receivers receivers;
    char *const text = scratch_text(data, len);
    char *rest = text;
    struct err err = {0};

    memset(&receivers, 0, sizeof receivers);
    if (receivers_parse(strsep(&rest, "\n"), &receivers, &err) == HA_OK && receivers.n > 0) {
        struct reply reply = {.receiver = &receivers.at[0]};
        char fault[REPLY_FAULT_MAX] = "";

        while (rest != NULL) {
            reply_take_line(&reply, strsep(&rest, "\n"));
        }
        REQUIRE(reply_is_good(&reply, fault) || fault[0] != '\0', "a failure has a cause");
        REQUIRE(strpbrk(fault, "\r\n\033") == NULL, "a reply cannot forge a line of the log");
    }
    free(text);
    return 0;
}
