/*
 * Goal:   whatever clients put into PostgreSQL's log is read within its bounds (pg_record).
 * Method: the bytes are a record of each form; the first one also chooses the size of the summary.
 */
#include <stdlib.h>
#include <string.h>

#include "agent/postgres/log/pg_record.h"
#include "base/require.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const size_t size = 1 + (len == 0 ? 0 : (size_t)data[0]);
    char *record = scratch_text(data, len);
    char *summary = malloc(size);

    REQUIRE(summary != NULL, "there is memory");
    REQUIRE(pg_record_severity(record, len % 2 == 0) <= PG_SEVERITY_FATAL, "it is a severity");
    for (unsigned form = 0; form < PG_FORM_COUNT; form++) {
        pg_record_summary((enum pg_form)form, record, summary, size);
        REQUIRE(strlen(summary) < size, "a summary fits");
    }
    free(summary);
    free(record);
    return 0;
}
