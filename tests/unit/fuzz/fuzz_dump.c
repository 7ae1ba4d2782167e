/*
 * Goal:   no dump crashes `hactl app load`, and each statement or row that it passes on is a piece
 *         of the dump, in the order of the dump.
 * Method: the bytes are plain SQL, which is divided and judged as the loader does it.
 */
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/text.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"
#include "tools/hactl/app/foreign.h"

/* Returns the rest of the dump after the script's last item. */
static const char *
skip_item(const struct script *script, const char *rest, const char *end)
{
    const char *found = memmem(rest, (size_t)(end - rest), script->text, script->len);

    REQUIRE(script->len > 0 && found != NULL, "an item is the next piece of the dump");
    return found + script->len;
}

/* AddressSanitizer judges these calls. */
static void
read_and_change_words(struct script *script)
{
    char title[STATEMENT_TITLE_MAX];
    char value[STATEMENT_VALUE_MAX];

    statement_title(script, title);
    for (size_t at = 1; at < script->n_tokens && at < 16; at++) {
        statement_set_name(script, at, statement_value(script, at, value));
    }
    REQUIRE(strlen(script->text) == script->len, "a changed statement keeps its end");
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *const text = scratch_text(data, len);
    struct script script = {.file = MUST(fmemopen(text, len, "r")), .allows_text = true};
    struct foreign dump = {.cluster.wanted = "shop"};
    const char *rest = text;
    enum script_item item;

    while ((item = script_next(&script)) != SCRIPT_END && item != SCRIPT_BROKEN) {
        struct err err = {0};

        REQUIRE(strlen(script.text) == script.len, "no NUL hides the end of a statement");
        rest = skip_item(&script, rest, text + len);
        (void)foreign_judge(&dump, item, &script, &err);
        read_and_change_words(&script);
        script.has_escapes |= text_begins(script.text, "SET standard_conforming_strings = off");
        if (text_begins(script.text, "COPY ")) {
            while ((item = script_next_rows(&script)) == SCRIPT_ROWS) {
                rest = skip_item(&script, rest, text + len);
            }
        }
        if (item == SCRIPT_BROKEN) {
            break;
        }
    }
    REQUIRE(item == SCRIPT_BROKEN || feof(script.file), "only a complete dump ends well");
    (void)fclose(script.file);
    free(script.text);
    free(text);
    return 0;
}
