#include "tools/habackup/sql/live.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"
#include "tools/habackup/process/process.h"

/* A name in PGDATABASE is never taken for a connection string. The variables are for psql alone,
 * because pgBackRest would obey them too. */
char *
live_ask(const struct task *task, const char *database, const char *sql)
{
    char program[TASK_PATH_MAX];
    char name[TASK_PATH_MAX];
    /* clang-format off */
    const char *const argv[] = {
        "env", name, "PGCLIENTENCODING=UTF8", "PGCONNECT_TIMEOUT=2",
        "PGOPTIONS=-c search_path=pg_catalog -c statement_timeout=2s",
        program, "-XAtqw", "-h", task->run_dir, "-p", task->port, "-U", task->user, "-c", sql,
        NULL};
    /* clang-format on */
    char *value = NULL;

    (void)PATH_FORMAT(program, "%s/psql", task->bin_dir);
    (void)snprintf(name, sizeof name, "PGDATABASE=%s", database);
    if (process_run(argv, &value, NULL) != HA_OK || strlen(value) < 2) {
        free(value);
        return NULL;
    }
    value[strlen(value) - 1] = '\0';
    return value;
}
