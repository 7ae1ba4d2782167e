/*
 * pg_task.h - one function of a part runs off the loop (base/system/offload.h).
 *
 * The struct postgres stays in memory until the function has ended, so a part has nothing to do for
 * its task when it is closed. Work of several steps is a job instead: process/pg_job.h.
 */
#ifndef HA_POSTGRES_PG_TASK_H
#define HA_POSTGRES_PG_TASK_H

#include "base/system/offload.h"

struct postgres;

/* A part sets the first three members when it is opened. */
struct pg_task {
    /* In another thread. Of `pg` it may use what never changes, and what its part hands it. */
    void (*run)(struct postgres *pg);
    /* On the loop; not if `pg` is closing by then, or the task was canceled. */
    void (*done)(struct postgres *pg);
    bool may_hang; /* it gets a thread of its own */
    struct postgres *pg;
    struct offload offload;
};

void pg_task_start(struct postgres *pg, struct pg_task *task);

bool pg_task_is_running(const struct pg_task *task);

#endif
