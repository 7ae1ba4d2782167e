/*
 * offload.h - runs one function in another thread, and reports its end on the loop.
 *
 * All work of the agent that leaves the event loop goes through here.
 *
 * Threads: `run` has another thread; everything else is the loop's. From the start until `done`
 *          begins, whatever `run` uses belongs to `run`. libuv's locks order both hand-overs.
 * Memory:  the caller's. A zeroed struct is ready, and `done` may free it or start it again.
 */
#ifndef HA_BASE_OFFLOAD_H
#define HA_BASE_OFFLOAD_H

#include <stdbool.h>
#include <uv.h>

struct offload {
    bool is_running;   /* false again when `done` begins */
    bool was_canceled; /* for `done`: offload_cancel() has kept `run` from running */
    void (*run)(void *data);
    void (*done)(void *data);
    void *data;
    uv_work_t work;
};

/* In libuv's pool. Raft writes its log with those four threads, so `run` must end soon. */
void offload_start(struct offload *offload,
                   uv_loop_t *loop,
                   void (*run)(void *data),
                   void (*done)(void *data),
                   void *data);

/* In a thread of its own, for work that may take long or hang. The thread and its stack are gone
 * before `done` begins. */
void offload_start_thread(struct offload *offload,
                          uv_loop_t *loop,
                          void (*run)(void *data),
                          void (*done)(void *data),
                          void *data);

/* After offload_start(): drops the work if it still waits for a thread. `done` runs either way. */
void offload_cancel(struct offload *offload);

#endif
