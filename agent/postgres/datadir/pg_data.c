#include "agent/postgres/datadir/pg_data.h"

#include <stdio.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/datadir/pg_neighbours.h"
#include "agent/postgres/datadir/pg_side.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/wal/pg_history.h"
#include "agent/postgres/wal/pg_wal_reset.h"
#include "base/path.h"

static void
look_done(struct postgres *pg)
{
    void (*const done)(struct postgres *) = pg->data.done;

    pg->data.done = NULL;
    pg->data.is_running = false;
    pg_report_run(pg, PG_RUN_STOPPED);
    pg_report_tell(pg);
    if (done != NULL) {
        done(pg);
    } else {
        (void)pg_op_check_canceled(pg);
    }
}

static void
take_control(struct postgres *pg, const struct pg_control *control)
{
    struct pg_facts f;

    memcpy(&f, &pg->facts, sizeof f);
    if (control->sysid != 0) {
        f.sysid = control->sysid;
    }
    pg->hooks.on_control_file(pg, control->least);
    f.is_shut_down = control->is_shut_down;
    f.control_timeline = control->timeline;
    f.checkpoint_lsn = control->checkpoint_lsn;
    f.redo_lsn = control->redo_lsn != 0 ? control->redo_lsn : control->checkpoint_lsn;
    f.min_recovery_lsn = control->min_recovery_lsn;
    f.was_primary = control->was_primary && !pg_file_has_backup_label(pg->config.pgdata);
    pg_history_read(pg->config.pgdata, control->timeline, &f);
    pg_report_take(pg, &f);
    look_done(pg);
}

static void
on_controldata(struct postgres *pg, int status)
{
    struct pg_control control = {0};
    struct err err = {0};

    if (status != 0) {
        (void)err_set(&err,
                      HA_ECORRUPT,
                      "pg_controldata exited with status %d: %.300s",
                      status,
                      pg->tool.output);
    }
    if (status != 0 || pg_control_parse(pg->tool.output, &control, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_ERROR, "damaged", "%s: %s", pg->config.pgdata, err.text);
        pg_report_data(pg, PG_DATA_DAMAGED);
    }
    take_control(pg, &control);
}

/* A restore and a copy of another site are asked for by name, and make no empty database. */
static void
look_around(struct postgres *pg, struct pg_facts *f)
{
    const size_t most = sizeof f->data_beside - 1;
    struct pg_neighbours found = {0};

    if ((pg->config.restore_from == NULL || pg->config.restore_from[0] == '\0') &&
        pg->config.n_other_site == 0) {
        pg_neighbours_find(pg->config.pgdata, &found);
    }
    for (size_t i = 0; i < found.n && pg->facts.data_beside[0] == '\0'; i++) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "data_beside",
               "found a PostgreSQL data directory at %s, but PGDATA is %s, which is empty. Check "
               "that PGDATA is correct",
               found.paths[i],
               pg->config.pgdata);
    }
    if (found.n > 0) {
        const size_t len = strlen(found.paths[0]);

        memcpy(f->data_beside,
               found.paths[0] + (len > most ? len - most : 0),
               len > most ? most : len);
        memset(f->data_beside, '.', len > most ? 3 : 0);
    }
}

void
pg_data_look(struct postgres *pg, void (*done)(struct postgres *pg))
{
    const char *const pgdata = pg->config.pgdata;
    char program[PG_PATH_MAX + 32];
    const char *const argv[] = {program, "-D", pgdata, NULL};
    struct pg_control control;
    struct err err = {0};
    struct pg_facts f;

    memcpy(&f, &pg->facts, sizeof f);
    pg->data.done = done;
    pg->data.is_running = true;
    f.has_receiver = f.is_streaming = false;
    f.has_old = pg_side_has_old(pg);
    f.reset_lsn = pg_wal_reset_find(pgdata);
    f.is_fresh_copy = pg_file_has_backup_label(pgdata);
    memset(f.data_beside, 0, sizeof f.data_beside);
    if (pg_side_is_empty(pgdata)) {
        look_around(pg, &f);
        f.data = pg_side_is_torn(pg) ? PG_DATA_TORN : PG_DATA_EMPTY;
        f.sysid = f.checkpoint_lsn = f.min_recovery_lsn = 0;
        f.control_timeline = f.timeline_before = 0;
        f.lineage = f.fork_lsn = 0;
        f.is_shut_down = f.was_primary = false;
        if (f.data == PG_DATA_TORN) {
            char data[PG_PATH_MAX];

            pg_side_old_data(pg, data);
            if (pg_control_read_sysid(data, &f.sysid, &err) != HA_OK) {
                pg_log(pg, LOG_LEVEL_ERROR, "damaged", "%s", err.text);
            }
        }
        pg_report_take(pg, &f);
        look_done(pg);
        return;
    }
    f.data = pg_file_has_standby_signal(pgdata) ? PG_DATA_STANDBY : PG_DATA_PRIMARY;
    (void)PATH_FORMAT(program, "%s/pg_controldata", pg->paths.bin_dir);
    pg_report_take(pg, &f);
    if (pg_control_read(pgdata, &control)) {
        take_control(pg, &control);
    } else if (pg_tool_capture(pg, argv, on_controldata, &err) != HA_OK) {
        pg_log(pg, LOG_LEVEL_ERROR, "damaged", "%s", err.text);
        pg_report_data(pg, PG_DATA_DAMAGED);
        look_done(pg);
    }
}

static int
report_moved(struct pg_job *job, void *data)
{
    const enum pg_data *left = data;

    pg_report_data(job->pg, *left);
    if (*left == PG_DATA_EMPTY) {
        pg_report_has_old(job->pg, true);
    }
    return HA_OK;
}

void
pg_data_report_moved(struct pg_job *job, enum pg_data data)
{
    (void)pg_job_on_loop(job, report_moved, &data);
}
