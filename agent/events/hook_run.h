/*
 * hook_run.h - runs one program of the operator's, which may fail, hang or write without end.
 *
 * It runs as PostgreSQL's user below haguard, so all its descendants end with it, at its deadline
 * and when the agent dies. The loop never waits for it: its input is a file in memory.
 *
 * Threads: the loop's.
 * Memory:  a struct hook_run is the caller's, and must stay until `done` has been called.
 */
#ifndef HA_EVENTS_HOOK_RUN_H
#define HA_EVENTS_HOOK_RUN_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include <uv.h>

#include "base/err.h"

#define HOOK_LINE_MAX 240

/* What all hooks of an agent have in common. The texts are borrowed for as long as hooks run. */
struct hook_host {
    uv_loop_t *loop;
    const char *guardian;   /* the path of haguard; "" = none */
    const char *server_env; /* names of the variables that are passed on (base/names.h) */
    uid_t uid;
    gid_t gid;
    uint32_t timeout_ms;
    void (*on_log)(int level, const char *event, const char *text);
};

struct hook_run {
    const struct hook_host *host;
    const char *name; /* in the log; NULL = its output is not logged */
    /* `fault` is NULL after exit status 0, else a few words; it has nothing of the output. */
    void (*done)(void *data, const char *fault);
    void (*on_line)(void *data, const char *line); /* may be set after hook_run_init() */
    void *data;

    struct pg_child *child; /* NULL = it does not run */
    uv_timer_t deadline;
    bool is_late;
    unsigned n_lines;
    unsigned n_reads;
    char first_line[HOOK_LINE_MAX]; /* of the output of its last run */
};

/* Its timer stays in the loop until the process ends. */
void hook_run_init(struct hook_run *run,
                   const struct hook_host *host,
                   const char *name,
                   void (*done)(void *data, const char *fault),
                   void *data);

/* `argv` ends with NULL, and is borrowed for the call, as `input`
 * is. After HA_OK, `done` is called exactly once, later. HA_EBUSY: the last run is not over. */
int hook_run_start(struct hook_run *run,
                   const char *const argv[],
                   const char *input,
                   struct err *err) HA_MUST_CHECK;

/* Ends it, if it runs. `done` is still called. */
void hook_run_kill(struct hook_run *run);

#endif
