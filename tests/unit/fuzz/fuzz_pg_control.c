/*
 * Goal:   no control file of a foreign copy harms the agent that looks at it.
 * Method: the bytes are the file, and also what pg_controldata prints about it.
 */
#include <stdlib.h>

#include "agent/postgres/datadir/pg_control.h"
#include "tests/unit/fuzz/fuzz.h"
#include "tests/unit/fuzz/scratch.h"

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const char *dir = scratch_file("global/pg_control", data, len);
    char *text = scratch_text(data, len);
    struct pg_control control = {0};
    struct err err = {0};

    REQUIRE(pg_control_parse(text, &control, &err) == HA_OK || err.text[0] != 0, "it says why not");
    pg_control_take_setting(text, control.least);
    REQUIRE(pg_control_read_sysid(dir, &control.sysid, &err) != HA_OK ||
                len >= sizeof control.sysid,
            "an identifier is read whole");
    (void)pg_control_read(dir, &control);
    (void)pg_control_read_catalog(dir);
    (void)pg_control_read_shutdown(dir);
    free(text);
    return 0;
}
