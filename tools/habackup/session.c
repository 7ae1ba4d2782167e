#include "tools/habackup/session.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/postgres/sql/pg_pins.h"
#include "base/require.h"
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
    char path[2 * TASK_PATH_MAX];
    char version[16] = "";

    (void)snprintf(path, sizeof path, "%s/PG_VERSION", pgdata);
    FILE *file = fopen(path, "re");

    if (file != NULL) {
        version[fread(version, 1, sizeof version - 1, file)] = '\0';
        (void)fclose(file);
    }
    return (unsigned)strtoul(version, NULL, 10);
}

void
session_unpin(void)
{
    (void)unsetenv("PGOPTIONS");
}
