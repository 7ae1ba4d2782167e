/*
 * Goal:   no log of pgBackRest gives figures that the agent cannot read as a progress.
 * Method: the bytes are the lines of such a log.
 */
#include <stdlib.h>
#include <string.h>

#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/habackup/backup/tally.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *const text = scratch_text(data, len);
    struct tally tally = {0};

    for (char *rest = text; rest != NULL;) {
        tally_take_line(&tally, strsep(&rest, "\n"));
        REQUIRE(tally.done_bytes >= 0 && tally.done_bytes < 0x1p64 && tally.total_bytes < 0x1p64,
                "both figures are numbers of bytes");
        REQUIRE(tally.total_bytes == 0 || tally.total_bytes >= tally.done_bytes,
                "no more is done than there is");
        REQUIRE(!tally.is_unreliable || tally.total_bytes == 0, "wrong sums are not shown");
    }
    free(text);
    return 0;
}
