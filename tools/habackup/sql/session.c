#include "tools/habackup/sql/session.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/postgres/sql/pg_pins.h"
#include "base/require.h"
#include "base/system/small_file.h"
#include "tools/habackup/task.h"

void
session_pin(unsigned major)
{
    char pins[PG_PINS_MAX];

    pg_pins_text(true, major, pins);
    REQUIRE(setenv("PGOPTIONS", pins, 1) == 0, "there is memory");
}

unsigned
session_major_of(const char *pgdata)
{
    char version[16];

    (void)small_file_read(version, sizeof version, "%s/PG_VERSION", pgdata);
    return (unsigned)strtoul(version, NULL, 10);
}

void
session_unpin(void)
{
    (void)unsetenv("PGOPTIONS");
}
