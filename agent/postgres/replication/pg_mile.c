#include "agent/postgres/replication/pg_mile.h"

#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_task.h"
#include "agent/postgres/datadir/pg_control.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/wal/pg_mile_files.h"
#include "base/require.h"

struct pg_mile {
    struct pg_task task;
    struct pg_mile_work work; /* the pool's while it runs */
};

/* A restartpoint may have removed a segment ahead of the reader, which looks like the end of the
 * WAL. The control file is written before that removal. */
static bool
is_behind_replay(const struct pg_mile_work *work)
{
    struct pg_control control;

    return !pg_control_read(work->pgdata, &control) ||
           work->result.end_lsn <= control.checkpoint_lsn ||
           work->result.end_lsn < control.min_recovery_lsn;
}

static void
run(struct postgres *pg)
{
    struct pg_mile_work *work = &pg->mile->work;

    pg_mile_files_run(work);
    if (work->job.kind == MILE_JOB_STORED && is_behind_replay(work)) {
        work->result.end_lsn = 0;
    }
}

static void
on_done(struct postgres *pg)
{
    const struct pg_mile_work work = pg->mile->work; /* the callback may begin the next one */

    pg->mile->work.piece = NULL;
    if (work.result.rc != HA_OK) {
        pg_log(pg, LOG_LEVEL_WARN, "last_mile_failed", "%s", work.err.text);
    } else if (work.job.is_last) {
        pg_postmaster_reload(pg); /* wakes recovery, which looks into pg_wal again */
    }
    pg->config.callbacks.on_mile(pg->config.callbacks.data, &work.result);
    free(work.piece);
}

void
pg_mile_begin(struct postgres *pg, const struct mile_job *job)
{
    struct pg_mile *m = pg->mile;

    REQUIRE(!pg_task_is_running(&m->task) && job->len <= MILE_PIECE_MAX, "one piece at a time");
    m->work = (struct pg_mile_work){.pgdata = pg->config.pgdata,
                                    .uid = pg->config.uid,
                                    .gid = pg->config.gid,
                                    .asked_ns = uv_hrtime(),
                                    .job = *job};
    if (job->kind == MILE_JOB_READ || job->kind == MILE_JOB_WRITE) {
        m->work.piece = malloc(job->kind == MILE_JOB_READ ? MILE_PIECE_MAX : job->len);
        REQUIRE(m->work.piece != NULL, "an agent without memory ends, and its database with it");
    }
    if (job->kind == MILE_JOB_WRITE) {
        m->work.job.bytes = memcpy(m->work.piece, job->bytes, job->len);
    }
    pg_task_start(pg, &m->task);
}

void
pg_mile_open(struct postgres *pg)
{
    pg->mile = pg_parts_new_state(pg, sizeof *pg->mile);
    pg->mile->task = (struct pg_task){.run = run, .done = on_done};
}

void
pg_mile_free(struct postgres *pg)
{
    if (pg->mile != NULL) {
        free(pg->mile->work.piece);
    }
}
