/*
 * Goal:   no document with its history, from a snapshot or a file, ends an agent: what is accepted
 *         can be shown, gone back in, changed and kept.
 * Method: the bytes are what document_store_put() writes.
 */
#include <string.h>

#include "base/level.h"
#include "store/commands/command.h"
#include "store/document/document_history.h"
#include "store/document/document_mask.h"
#include "tests/unit/fuzz/fuzz.h"

static struct document_store store;
static struct document doc;

static void
advance(const struct document *next)
{
    struct command c = {.type = COMMAND_DOCUMENT};

    c.document.replaces = store.current.version;
    c.document.bytes = next->bytes;
    c.document.len = next->len;
    memcpy(c.document.who, "somebody", sizeof "somebody");
    document_store_advance(&store, &c.document, LEVEL_LARGE);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static uint8_t again[DOCUMENT_STORE_BYTES_MAX];
    static struct document back;
    char shown[DOCUMENT_SHOWN_MAX];
    struct document_entry e;
    struct codec_reader r;
    struct codec_writer w;

    codec_reader_init(&r, data, len);
    if (document_store_get(r, &store) == 0) {
        return 0;
    }
    fuzz_was_read = true;
    codec_writer_init(&w, again, sizeof again);
    document_store_put(&w, &store);
    REQUIRE(w.len == len && memcmp(again, data, len) == 0, "it has one form");
    for (size_t at = 0; document_next(&store.current, &at, &e);) {
        document_mask_value(&e, shown);
    }
    const uint64_t version = store.current.version;

    if (document_store_at(&store, document_store_oldest(&store), &doc)) {
        advance(&doc);
        REQUIRE(document_store_at(&store, version, &back), "a revert can be reverted");
    }
    return 0;
}

size_t
fuzz_seed(unsigned n, uint8_t *out, size_t size)
{
    static const struct document_entry ENTRIES[] = {
        {DOCUMENT_POSTGRES, "all", "work_mem", "8MB"},
        {DOCUMENT_HBA, "all", "", "host all all all ldap \"ldapbindpasswd=a b\""},
        {DOCUMENT_POSTGRES, "all", "work_mem", "x://u:p@h \xe2\x82\xac"},
        {DOCUMENT_HBA, "10.0.0.2", "", "host all all all reject"},
        {DOCUMENT_ROLE, "primary", "app", "SCRAM-SHA-256$1:a$b:c"},
    };
    struct codec_writer w;

    memset(&store, 0, sizeof store);
    doc.len = 0;
    for (unsigned i = 0; i <= 2 * n && i < HA_COUNT_OF(ENTRIES); i++) {
        struct document_draft draft;

        document_draft_open(&draft, &doc);
        const int rc = document_draft_put(&draft, &ENTRIES[i], 1, NULL);

        REQUIRE(rc == HA_OK, "the entries are valid");
        advance(&doc);
    }
    codec_writer_init(&w, out, size);
    document_store_put(&w, &store);
    return n < 3 && !w.failed ? w.len : 0;
}
