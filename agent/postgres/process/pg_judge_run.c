#include "agent/postgres/process/pg_judge_run.h"

#include <stdlib.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/process/pg_child.h"
#include "base/require.h"

/* --- a program --- */

int
pg_judge_run(const struct postgres *pg,
             const char *const argv[],
             int input,
             unsigned limit_ms,
             char *said,
             size_t size)
{
    static const char *const ENGLISH[] = {"LANGUAGE=en", NULL};
    char **env = pg_child_env(ENGLISH, false, NULL);
    const struct program program = {
        .argv = argv, .env = env, .input = input, .uid = pg->config.uid, .gid = pg->config.gid};

    said[0] = '\0';
    const int status = env == NULL ? -1 : program_run(&program, limit_ms, said, size);

    free(env);
    return status;
}

int
pg_judge_ask(const struct postgres *pg, const char *const argv[], char *said, size_t size)
{
    return pg_judge_run(pg, argv, PROGRAM_NO_INPUT, PG_JUDGE_LIMIT_MS, said, size);
}

/* --- a thread --- */

struct judge_thread {
    uv_async_t ended;
    uv_thread_t id;
    uv_work_t *work;
    uv_work_cb run;
    uv_after_work_cb done;
};

static void
thread_main(void *data)
{
    struct judge_thread *t = data;

    t->run(t->work);
    (void)uv_async_send(&t->ended);
}

static void
free_thread(uv_handle_t *handle)
{
    free(handle->data);
}

static void
on_thread_ended(uv_async_t *ended)
{
    struct judge_thread *t = ended->data;

    (void)uv_thread_join(&t->id);
    uv_close((uv_handle_t *)ended, free_thread);
    t->done(t->work, 0);
}

void
pg_judge_queue(uv_loop_t *loop, uv_work_t *work, uv_work_cb run, uv_after_work_cb done)
{
    struct judge_thread *t = malloc(sizeof *t);

    REQUIRE(t != NULL, "there is memory");
    *t = (struct judge_thread){.ended.data = t, .work = work, .run = run, .done = done};
    REQUIRE(uv_async_init(loop, &t->ended, on_thread_ended) == 0, "a loop can be woken");
    /* At the limit of processes no program starts either, so none can hang in the pool. */
    if (uv_thread_create(&t->id, thread_main, t) != 0) {
        uv_close((uv_handle_t *)&t->ended, free_thread);
        REQUIRE(uv_queue_work(loop, work, run, done) == 0, "work can be queued");
    }
}
