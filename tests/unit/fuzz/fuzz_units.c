/*
 * Goal:   no size or span crashes a program, and its stored spelling means the same amount.
 * Method: the bytes are a value of each kind, and of a variable of each kind.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/config/spelling.h"
#include "base/units.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

static void
check_respelling(enum units_kind kind, const char *text)
{
    char released[UNITS_TEXT_MAX];
    char again[UNITS_TEXT_MAX];
    uint64_t typed_amount = 0;
    uint64_t released_amount = 0;

    if (units_respell(kind, text, released)) {
        REQUIRE(units_parse(kind, text, &typed_amount) &&
                    units_parse(kind, released, &released_amount) &&
                    typed_amount == released_amount,
                "both spellings are the same amount");
        REQUIRE(!units_respell(kind, released, again), "every release reads the result");
    }
}

static void
check_milliseconds(const char *text)
{
    char words[UNITS_WORDS_MAX];
    uint64_t ms = 0;
    uint64_t described_ms = 0;

    if (units_parse(UNITS_MILLISECONDS, text, &ms)) {
        units_describe_ms(ms, words);
        REQUIRE(units_parse(UNITS_MILLISECONDS, words, &described_ms) && described_ms == ms,
                "a message shows the span that was read");
    }
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const char *const NAMES[] = {
        "HA_MAX_LAG", "HA_SCRUB_EVERY", "HA_PAUSE_MS", "HA_SLOT_TTL", "HA_BACKUP_KEEP", "HA_SYNC"};
    char *const text = scratch_text(data, len);

    check_respelling(UNITS_BYTES, text);
    check_respelling(UNITS_SECONDS, text);
    check_milliseconds(text);
    for (size_t i = 0; i < HA_COUNT_OF(NAMES); i++) {
        const char *canonical = spelling_canonical(NAMES[i], text);
        struct err warnings = {0};

        REQUIRE(strcmp(spelling_canonical(NAMES[i], canonical), canonical) == 0,
                "the agent stores what hactl has sent");
        spelling_warn(NAMES[i], text, &warnings);
    }
    free(text);
    return 0;
}
