#include "agent/postgres/process/pg_work.h"

#include <stdbool.h>
#include <stdint.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_job.h"
#include "base/system/beat_timers.h"
#include "base/system/proc.h"

#define EVERY_MS 1000
#define YOUNG_S 2    /* a session that is tried and refused is no work */
#define DEPTH_MAX 4  /* guardian, postmaster or tool, its processes, theirs */
#define LITTLE_LOG 4 /* who only waits wakes up now and then: less than 16 ticks count as nothing */
#define READ_IN_STOP 32 /* the oldest children, among them the checkpointer */

struct pg_work {
    uv_timer_t timer;
    uint64_t n_on_disk; /* looks that found a job's thread at work, which is no child */
};

static double
seconds_since_boot(void)
{
    struct timespec t = {0};

    (void)clock_gettime(CLOCK_BOOTTIME, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Ticks of the processor and pages it touched first; 0 of one that is gone, or has just begun. */
static uint64_t
work_of(pid_t pid, char *state)
{
    struct proc_stat process;

    (void)proc_stat_read(pid, &process);
    *state = process.state;
    const double started_s = (double)process.start_ticks / (double)sysconf(_SC_CLK_TCK);

    return started_s + YOUNG_S > seconds_since_boot() ? 0 : process.faults + process.cpu_ticks;
}

/* Of all below it; those above `from` levels do not count. Beyond `most` children of a process, it
 * only counts that they are there. The sessions of a stopped postmaster go on, and lead nowhere. */
static uint64_t
work_below(int pid, int depth, int from, size_t most)
{
    char state = '?';
    const uint64_t own = work_of(pid, &state);
    uint64_t sum = depth >= from ? own : 0;

    if (depth >= DEPTH_MAX || state == 'T') {
        return sum;
    }
    struct proc_list children = proc_list_children(pid);
    pid_t child;

    for (size_t n = 0; (child = proc_list_next(&children)) != 0; n++) {
        sum += n < most ? work_below(child, depth + 1, from, most) : UINT64_C(1) << LITTLE_LOG;
    }
    return sum;
}

/* The postmaster forks for each session that is tried while it starts: that is no progress.
 * While it stops, clients wait, and reading thousands of sessions would hold them up. */
static void
on_timer(uv_timer_t *timer)
{
    struct postgres *pg = timer->data;
    const int guardian = pg->config.guardian[0] != '\0';
    const size_t most = pg->op.type == PG_OP_STOP_FAST ? READ_IN_STOP : SIZE_MAX;
    uint64_t sum = 0;

    if (pg->op.type == PG_OP_NONE) {
        return;
    }
    const struct pg_child *server =
        pg->postmaster.child != NULL ? pg->postmaster.child : pg_job_child(pg, PG_JOB_DATA, true);
    const struct pg_child *tool =
        pg->tool.child != NULL ? pg->tool.child : pg_job_child(pg, PG_JOB_DATA, false);

    if (server != NULL) {
        sum += work_below((int)pg_child_pid(server), 0, guardian + 1, most);
    }
    if (tool != NULL) {
        sum += work_below((int)pg_child_pid(tool), 0, guardian, most);
    }
    pg->work->n_on_disk +=
        pg_job_is_on_disk(pg, PG_JOB_DATA) || pg_job_is_on_disk(pg, PG_JOB_DISCARD);
    pg_report_work(pg, (sum >> LITTLE_LOG) + pg->work->n_on_disk);
}

void
pg_work_close(struct postgres *pg)
{
    pg_close_handle(pg, (uv_handle_t *)&pg->work->timer);
}

void
pg_work_open(struct postgres *pg)
{
    pg->work = pg_parts_new_state(pg, sizeof *pg->work);
    (void)uv_timer_init(pg->config.loop, &pg->work->timer);
    beat_timers_add(&pg->work->timer, on_timer);
    pg->work->timer.data = pg;
    (void)uv_timer_start(&pg->work->timer, on_timer, EVERY_MS, EVERY_MS);
}
