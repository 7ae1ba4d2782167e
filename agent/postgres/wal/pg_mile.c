#include "agent/postgres/wal/pg_mile.h"

#include <stdlib.h>
#include <string.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/process/pg_postmaster.h"
#include "agent/postgres/wal/pg_mile_files.h"
#include "base/require.h"

struct pg_mile {
    uv_work_t request;
    struct pg_mile_work work; /* the pool's while it runs */
    bool is_running;
    bool is_closed;
};

static void
run(uv_work_t *request)
{
    const struct postgres *pg = request->data;

    pg_mile_files_run(&pg->mile->work);
}

static void
on_done(uv_work_t *request, int status)
{
    struct postgres *pg = request->data;
    const struct pg_mile_work work = pg->mile->work; /* the callback may begin the next one */

    (void)status;
    pg->mile->is_running = false;
    if (pg->mile->is_closed) {
        pg_close_release(pg);
    } else if (!pg->closing.is_begun) {
        if (work.result.rc != HA_OK) {
            pg_log(pg, LOG_LEVEL_WARN, "last_mile_failed", "%s", work.err.text);
        } else if (work.job.is_last) {
            pg_postmaster_reload(pg); /* wakes recovery, which looks into pg_wal again */
        }
        pg->config.callbacks.on_mile(pg->config.callbacks.data, &work.result);
    }
    free(work.piece);
}

void
pg_mile_begin(struct postgres *pg, const struct mile_job *job)
{
    struct pg_mile *m = pg->mile;

    REQUIRE(!m->is_running && job->len <= MILE_PIECE_MAX, "one piece at a time");
    m->work = (struct pg_mile_work){.pgdata = pg->config.pgdata,
                                    .uid = pg->config.uid,
                                    .gid = pg->config.gid,
                                    .asked_ns = uv_hrtime(),
                                    .job = *job};
    if (job->kind != MILE_JOB_MEASURE) {
        m->work.piece = malloc(job->kind == MILE_JOB_READ ? MILE_PIECE_MAX : job->len);
        REQUIRE(m->work.piece != NULL, "an agent without memory ends, and its database with it");
    }
    if (job->kind == MILE_JOB_WRITE) {
        m->work.job.bytes = memcpy(m->work.piece, job->bytes, job->len);
    }
    m->is_running = true;
    REQUIRE(uv_queue_work(pg->config.loop, &m->request, run, on_done) == 0, "the pool takes work");
}

int
pg_mile_open(struct postgres *pg, struct err *err)
{
    (void)err;
    pg->mile = pg_parts_new_state(pg, sizeof *pg->mile);
    pg->mile->request.data = pg;
    return HA_OK;
}

void
pg_mile_close(struct postgres *pg)
{
    pg->mile->is_closed = true;
    if (pg->mile->is_running) {
        pg_close_hold(pg); /* until the pool gives the job back */
    }
}
