/*
 * After its shutdown checkpoint a postmaster still waits for each WAL sender to be answered, and
 * for each stranger who connected and said nothing. The data need none of that, and nobody takes
 * writes meanwhile. This file notices it; the core knows whether the standbys have all WAL.
 */
#include "agent/postgres/pg_stop.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/postgres/pg_child.h"
#include "agent/postgres/pg_control.h"
#include "agent/postgres/pg_log.h"
#include "agent/postgres/pg_operation.h"
#include "agent/postgres/pg_parts.h"
#include "agent/postgres/pg_report.h"
#include "agent/postgres/pg_state.h"

#define LOOK_MS 100
#define LINGER_MS 1000 /* a receiver that is no member has this long for the last WAL */

/* No other server would archive these segments, so the archiver keeps all the time of the stop. */
static bool
has_wal_to_archive(const struct postgres *pg)
{
    char path[PG_PATH_MAX + 32];
    const struct dirent *entry;
    bool is_found = false;
    DIR *dir;

    (void)snprintf(path, sizeof path, "%s/pg_wal/archive_status", pg->config.pgdata);
    dir = opendir(path);
    if (dir == NULL) {
        return true;
    }
    while (!is_found && (entry = readdir(dir)) != NULL) {
        is_found = strstr(entry->d_name, ".ready") != NULL;
    }
    (void)closedir(dir);
    return is_found;
}

static void
on_lingering(struct postgres *pg)
{
    if (has_wal_to_archive(pg)) {
        pg_op_step_after(pg, LINGER_MS, on_lingering);
    } else {
        pg_report_lingers(pg, pg_control_read_shutdown(pg->config.pgdata));
    }
}

static void
look(struct postgres *pg)
{
    if (pg_control_read_shutdown(pg->config.pgdata) == 0) {
        pg_op_step_after(pg, LOOK_MS, look);
    } else {
        pg_op_step_after(pg, LINGER_MS, on_lingering);
    }
}

int
pg_stop_begin(struct postgres *pg, struct err *err)
{
    (void)err;
    if (pg->postmaster.child == NULL) {
        pg_op_finish(pg, HA_OK, "%s", "");
    } else if (pg->facts.run != PG_RUN_STOPPING) {
        pg_parts_stop(pg);
        pg_report_run(pg, PG_RUN_STOPPING);
        pg_child_signal(pg->postmaster.child, SIGINT);
        pg_op_step_after(pg, LOOK_MS, look);
    }
    return HA_OK;
}

void
pg_stop_cut(struct postgres *pg)
{
    if (pg->postmaster.child != NULL && pg->facts.lingers_lsn != 0) {
        pg_log(pg,
               LOG_LEVEL_INFO,
               "stop_cut",
               "the shutdown checkpoint is written: ending the processes that are left");
        pg_report_lingers(pg, 0);
        pg_child_kill(pg->postmaster.child);
    }
}
