/*
 * Goal:   a timeline's history from a foreign copy is understood or refused (pg_history, pg_wal).
 * Method: the bytes are the file. What is cut out of it for its parent must end earlier.
 */
#include <stdlib.h>

#include "agent/core/io/pg_facts.h"
#include "agent/postgres/wal/pg_history.h"
#include "agent/postgres/wal/pg_wal.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = scratch_text(data, len);
    struct pg_facts facts = {0};
    struct pg_history history;
    struct site_history list;
    uint64_t lsn;
    size_t n = 0;

    (void)pg_lsn_parse(text, &lsn);
    REQUIRE(!pg_history_before(text, 2, &n) || n <= len, "a part is no longer than the whole");
    REQUIRE(!pg_history_list(text, 1, 9, &list) || site_history_is_valid(&list), "it is whole");
    pg_history_read(scratch_file("pg_wal/00000009.history", data, len), 9, &facts);
    if (pg_history_parse(text, &history, NULL) != HA_OK) {
        REQUIRE(facts.lineage == 0, "a damaged file gives no lineage");
    } else if (history.parent != 0) {
        REQUIRE(facts.lineage == history.lineage, "file and text agree");
        REQUIRE(pg_history_before(text, history.parent, &n) && n <= len, "the parent is found");
        text[n] = 0;
        REQUIRE(pg_history_parse(text, &history, NULL) != HA_OK ||
                    history.parent < facts.timeline_before,
                "and is not its own ancestor");
    }
    free(text);
    return 0;
}
