/*
 * Goal:   no text of pg_hba or pg_ident, of networks or of a role's options breaks its reader,
 *         and what the server gets of accepted lines has no comment or continued line left.
 * Method: the same bytes are each of these texts.
 */
#include <string.h>

#include "agent/postgres/access/access_lines.h"
#include "agent/postgres/access/access_outside.h"
#include "agent/postgres/catalog/catalog_entry.h"
#include "tests/unit/fuzz/fuzz.h"

static void
read_lines(enum access_kind kind, const char *text, unsigned major)
{
    struct pg_text out = {0};
    struct err err = {0};

    if (access_lines_read(kind, text, major, &out, &err) == HA_OK && out.len > 0) {
        REQUIRE(out.data[out.len - 1] == '\n' && strstr(out.data, "\\\n") == NULL,
                "no line swallows the next one, which may be the agent's");
        REQUIRE(strchr(out.data, '#') == NULL || strchr(out.data, '"') != NULL, "no comment stays");
    }
    pg_text_free(&out);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static char text[FUZZ_INPUT_MAX + 1];
    struct catalog_entry entry;
    struct pg_text out = {0};
    struct err err = {0};

    len = len < FUZZ_INPUT_MAX ? len : FUZZ_INPUT_MAX;
    if (len > 0) {
        memcpy(text, data, len);
    }
    text[len] = '\0';
    read_lines(ACCESS_HBA, text, 15);
    read_lines(ACCESS_IDENT, text, 14);
    text[DOCUMENT_VALUE_MAX - 1] = '\0';
    access_outside_reject(text, &out);
    pg_text_free(&out);
    for (unsigned section = DOCUMENT_ROLE; section <= DOCUMENT_DATABASE; section++) {
        const struct document_entry from = {(uint8_t)section, DOCUMENT_SCOPE_ALL, "app", text};

        if (catalog_entry_read(&from, (struct catalog_own_roles){"a", "b"}, &entry, &err) ==
            HA_OK) {
            const char *limit = catalog_entry_get(&entry, CATALOG_CONNECTION_LIMIT, 0);

            REQUIRE(limit == NULL || limit[strspn(limit, "-0123456789")] == '\0',
                    "what goes into SQL without quotes is a number");
        }
    }
    return 0;
}
