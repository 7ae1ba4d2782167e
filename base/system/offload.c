#include "base/system/offload.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/memory.h"
#include "base/require.h"

#define STACK_BYTES ((size_t)8 << 20)
#define GUARD_BYTES ((size_t)64 << 10) /* a multiple of every page size */

static void
end(struct offload *offload, bool was_canceled)
{
    offload->is_running = false;
    offload->was_canceled = was_canceled;
    offload->done(offload->data);
}

/* --- in the pool --- */

static void
run_in_pool(uv_work_t *work)
{
    const struct offload *offload = work->data;

    offload->run(offload->data);
}

static void
on_pool_done(uv_work_t *work, int status)
{
    end(work->data, status != 0);
}

void
offload_start(struct offload *offload,
              uv_loop_t *loop,
              void (*run)(void *data),
              void (*done)(void *data),
              void *data)
{
    REQUIRE(!offload->is_running, "one piece of work at a time");
    *offload = (struct offload){
        .is_running = true, .run = run, .done = done, .data = data, .work.data = offload};
    const int rc = uv_queue_work(loop, &offload->work, run_in_pool, on_pool_done);

    ENSURE(rc == 0, "the pool takes work");
}

void
offload_cancel(struct offload *offload)
{
    if (offload->is_running) {
        (void)uv_cancel((uv_req_t *)&offload->work);
    }
}

/* --- in a thread of its own --- */

struct thread {
    struct offload *offload;
    uv_async_t ended;
    uv_timer_t pause;
    unsigned n_handles;
    pthread_t id;
    void *stack;
};

static void *
thread_main(void *data)
{
    struct thread *t = data;

    t->offload->run(t->offload->data);
    (void)uv_async_send(&t->ended);
    return NULL;
}

static void
on_thread_closed(uv_handle_t *handle)
{
    struct thread *t = handle->data;

    if (--t->n_handles == 0) {
        free(t);
    }
}

static void
thread_free(struct thread *t)
{
    if (t->stack != MAP_FAILED) {
        (void)munmap(t->stack, STACK_BYTES);
    }
    uv_close((uv_handle_t *)&t->ended, on_thread_closed);
    uv_close((uv_handle_t *)&t->pause, on_thread_closed);
}

/* On a busy machine the thread may wait long for the processor that it needs to end. */
static void
try_join(uv_timer_t *pause)
{
    struct thread *t = pause->data;

    if (pthread_tryjoin_np(t->id, NULL) != 0) {
        (void)uv_timer_start(pause, try_join, 1, 0);
        return;
    }
    thread_free(t);
    end(t->offload, false);
}

static void
on_thread_ended(uv_async_t *ended)
{
    struct thread *t = ended->data;

    try_join(&t->pause);
}

/* glibc would keep a stack of its own for the next thread, and the agent locks its memory. */
static bool
thread_create(struct thread *t)
{
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE;
    pthread_attr_t attributes;

    t->stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (t->stack == MAP_FAILED || mprotect(t->stack, GUARD_BYTES, PROT_NONE) != 0 ||
        pthread_attr_init(&attributes) != 0) {
        return false;
    }
    char *const usable = (char *)t->stack + GUARD_BYTES;
    const bool is_created =
        pthread_attr_setstack(&attributes, usable, STACK_BYTES - GUARD_BYTES) == 0 &&
        pthread_create(&t->id, &attributes, thread_main, t) == 0;

    (void)pthread_attr_destroy(&attributes);
    return is_created;
}

void
offload_start_thread(struct offload *offload,
                     uv_loop_t *loop,
                     void (*run)(void *data),
                     void (*done)(void *data),
                     void *data)
{
    struct thread *t = MUST(malloc(sizeof *t));

    REQUIRE(!offload->is_running, "one piece of work at a time");
    *offload = (struct offload){.is_running = true, .run = run, .done = done, .data = data};
    *t = (struct thread){.offload = offload, .ended.data = t, .pause.data = t, .n_handles = 2};
    (void)uv_timer_init(loop, &t->pause);
    REQUIRE(uv_async_init(loop, &t->ended, on_thread_ended) == 0, "a loop can be woken");
    /* At the limit of processes no program starts either, so none can hang in the pool. */
    if (!thread_create(t)) {
        thread_free(t);
        offload->is_running = false;
        offload_start(offload, loop, run, done, data);
    }
}
