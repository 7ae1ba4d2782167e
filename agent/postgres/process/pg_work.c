#include "agent/postgres/process/pg_work.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_job.h"
#include "agent/postgres/sql/pg_query.h"
#include "base/system/beat_timers.h"
#include "base/system/proc.h"
#include "base/system/small_file.h"

#define EVERY_MS 1000
#define YOUNG_S 2    /* a session that is tried and refused is no work */
#define DEPTH_MAX 4  /* guardian, postmaster or tool, its processes, theirs */
#define LITTLE_LOG 4 /* who only waits wakes up now and then: less than 16 ticks count as nothing */
#define READ_IN_STOP 32 /* the oldest children, among them the checkpointer */
#define WRITING_TICKS 2 /* between two looks; a process that only polls needs fewer */
#define SLEEPS "\nvoluntary_ctxt_switches:"

struct pg_work {
    uv_timer_t timer;
    uint64_t n_on_disk;          /* looks that found a job's thread at work, which is no child */
    uint64_t n_writing;          /* looks that found the checkpointer at work */
    uint64_t checkpointer_ticks; /* at the last look */
    uint64_t checkpointer_sleeps;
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

/* A client can choose the middle of a title, but the checkpointer is older than any session. */
static pid_t
find_checkpointer(pid_t parent, int depth)
{
    struct proc_list children = proc_list_children(parent);
    pid_t found = 0;
    pid_t child;
    char title[160];

    for (size_t n = 0; found == 0 && n < READ_IN_STOP && (child = proc_list_next(&children)) != 0;
         n++) {
        if (depth > 0) {
            found = find_checkpointer(child, depth - 1);
        } else if (small_file_read(title, sizeof title, "/proc/%d/cmdline", (int)child) > 0 &&
                   strstr(title, ": checkpointer ") != NULL) {
            found = child;
        }
    }
    proc_list_close(&children);
    return found;
}

/* The checkpointer uses the processor, or waits for a disk that has answered since the last look.
 * A container's agent may not read /proc/PID/io of another user. */
static void
watch_checkpointer(struct pg_work *work, pid_t pid)
{
    struct proc_stat process;
    char status[4096];

    if (pid == 0 || !proc_stat_read(pid, &process)) {
        return;
    }
    (void)small_file_read(status, sizeof status, "/proc/%d/status", (int)pid);
    const char *line = strstr(status, SLEEPS);
    const uint64_t sleeps = line == NULL ? 0 : strtoull(line + strlen(SLEEPS), NULL, 10);
    const uint64_t ticks = process.cpu_ticks + process.faults;

    work->n_writing += ticks >= work->checkpointer_ticks + WRITING_TICKS ||
                       (process.state == 'D' && sleeps != work->checkpointer_sleeps);
    work->checkpointer_ticks = ticks;
    work->checkpointer_sleeps = sleeps;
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
    if (server != NULL && (pg->op.type == PG_OP_CHECKPOINT || pg->op.type == PG_OP_STOP_FAST)) {
        watch_checkpointer(pg->work, find_checkpointer((pid_t)pg_child_pid(server), guardian));
    }
    if (pg->work->n_writing != pg->facts.checkpoint_work) {
        pg_session_extend(pg->op.session);
    }
    if (tool != NULL) {
        sum += work_below((int)pg_child_pid(tool), 0, guardian, most);
    }
    pg->work->n_on_disk +=
        pg_job_is_on_disk(pg, PG_JOB_DATA) || pg_job_is_on_disk(pg, PG_JOB_DISCARD);
    pg_report_work(pg, (sum >> LITTLE_LOG) + pg->work->n_on_disk, pg->work->n_writing);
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
