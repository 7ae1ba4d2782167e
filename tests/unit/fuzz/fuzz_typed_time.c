/*
 * Goal:   no typed time crashes hactl, and a time that is accepted has one meaning: its exact form
 *         is read back as the same moment.
 * Method: the bytes are the value of --time, in zones with and without a change of the clocks.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/system/timestamp.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hactl/common/typed_time.h"

#define NOW_S 1801400000 /* 2027-01-31 12:53:20 UTC */

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char *const ZONES[] = {"UTC0", "CET-1CEST,M3.5.0,M10.5.0/3", "IST-5:30"};
    const char *zone = ZONES[len % HA_COUNT_OF(ZONES)];
    char *const text = scratch_text(data, len);

    REQUIRE(setenv("TZ", zone, 1) == 0, "there is memory");
    tzset();
    for (int side = TYPED_PAST; side <= TYPED_FUTURE; side += TYPED_FUTURE - TYPED_PAST) {
        struct typed_time typed;
        struct err err = {0};
        int64_t at_s = 0;

        if (typed_time_read(text, (enum typed_side)side, NOW_S, &typed, &err) == HA_OK) {
            REQUIRE(timestamp_parse(typed.exact, &at_s) == TIMESTAMP_ZONED && at_s == typed.at_s,
                    "the exact form is the same moment");
        } else {
            REQUIRE(err.text[0] != '\0', "a refusal has a reason");
        }
        const char *after = getenv("TZ");

        REQUIRE(after != NULL && strcmp(after, zone) == 0, "the zone of the process is restored");
    }
    free(text);
    return 0;
}
