#include "agent/postgres/common/pg_task.h"

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"

static void
run(void *data)
{
    const struct pg_task *task = data;

    task->run(task->pg);
}

static void
on_done(void *data)
{
    const struct pg_task *task = data;
    struct postgres *pg = task->pg;

    if (!pg->closing.is_begun && !task->offload.was_canceled) {
        task->done(pg);
    }
    pg_close_release(pg);
}

void
pg_task_start(struct postgres *pg, struct pg_task *task)
{
    task->pg = pg;
    pg_close_hold(pg);
    (task->may_hang ? offload_start_thread
                    : offload_start)(&task->offload, pg->config.loop, run, on_done, task);
}

bool
pg_task_is_running(const struct pg_task *task)
{
    return task->offload.is_running;
}
