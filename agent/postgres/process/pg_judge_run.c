#include "agent/postgres/process/pg_judge_run.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/process/pg_child.h"
#include "base/require.h"

#define NS_PER_MS 1000000
#define LOOK_MS 100 /* for the program's end, while a child of it keeps the pipe open */

/* --- a program --- */

/* Between fork and exec: async-signal-safe calls only. */
static _Noreturn void
exec_asked(
    const struct postgres *pg, const char *const argv[], int input, int out, char *const env[])
{
    /* Quoted from execve(2): argv and envp are not modified, their types are historical. */
    union {
        const char *const *in;
        char *const *out;
    } words = {.in = argv};
    const int in = input == PG_JUDGE_NO_INPUT ? open("/dev/null", O_RDONLY | O_CLOEXEC) : input;

    if (setpgid(0, 0) != 0 || in < 0 || dup2(in, STDIN_FILENO) < 0 ||
        dup2(out, STDOUT_FILENO) < 0 || dup2(out, STDERR_FILENO) < 0) {
        _exit(127);
    }
    if (geteuid() == 0 &&
        (setgroups(0, NULL) != 0 || setgid(pg->config.gid) != 0 || setuid(pg->config.uid) != 0)) {
        _exit(127);
    }
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* after setuid(), which clears it */
    (void)execve(words.out[0], words.out, env);
    _exit(127);
}

/* It is not reaped, so that its number still names its process group. */
static bool
has_ended(pid_t pid)
{
    siginfo_t info = {0};

    return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

/* Until the program has ended or the time is up. What has no room in `said` is read all the same,
 * because a program that cannot write does not end. */
static void
read_to_end(pid_t pid, int fd, unsigned limit_ms, char *said, size_t size)
{
    const uint64_t until_ns = uv_hrtime() + (uint64_t)limit_ms * NS_PER_MS;
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    char rest[256];
    size_t len = 0;

    while (uv_hrtime() < until_ns) {
        const bool is_over = has_ended(pid);
        const bool has_room = len + 1 < size;
        /* A program ends a moment after its pipe. poll() ignores a negative descriptor. */
        const int wait_ms = readable.fd < 0 ? 1 : LOOK_MS;
        const int ready = poll(&readable, 1, is_over ? 0 : wait_ms);

        if (ready == 0 && is_over) {
            return;
        }
        if (ready <= 0) {
            continue;
        }
        const ssize_t n =
            read(fd, has_room ? said + len : rest, has_room ? size - 1 - len : sizeof rest);

        if (n == 0 || (n < 0 && errno != EINTR)) {
            readable.fd = -1;
        }
        len += n > 0 && has_room ? (size_t)n : 0;
        said[len] = '\0';
    }
}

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
    int status = -1;
    int out[2];

    said[0] = '\0';
    if (env == NULL || pipe2(out, O_CLOEXEC) != 0) {
        free(env);
        return -1;
    }
    const pid_t pid = fork();

    if (pid == 0) {
        exec_asked(pg, argv, input, out[1], env);
    }
    (void)close(out[1]);
    if (pid > 0) {
        read_to_end(pid, out[0], limit_ms, said, size);
        (void)kill(pid, SIGKILL); /* it may not have made its group yet */
        (void)kill(-pid, SIGKILL);
        while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
        }
    }
    (void)close(out[0]);
    free(env);
    return pid > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

int
pg_judge_ask(const struct postgres *pg, const char *const argv[], char *said, size_t size)
{
    return pg_judge_run(pg, argv, PG_JUDGE_NO_INPUT, PG_JUDGE_LIMIT_MS, said, size);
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
