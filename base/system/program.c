#include "base/system/program.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/system/clock.h"

#define LOOK_MS 100 /* for the program's end, while a child of it keeps the pipe open */

static bool
redirect(int fd, int stream)
{
    return fd == 0 || dup2(fd, stream) >= 0;
}

/* Between fork and exec: async-signal-safe calls only. */
static void
become(const struct program *p)
{
    const int in =
        p->input == PROGRAM_NO_INPUT ? open("/dev/null", O_RDONLY | O_CLOEXEC) : p->input;
    sigset_t none;

    if ((p->has_own_group && setpgid(0, 0) != 0) || !redirect(in, STDIN_FILENO) ||
        !redirect(p->out, STDOUT_FILENO) || !redirect(p->errors, STDERR_FILENO)) {
        return;
    }
    if (p->uid != 0 && geteuid() == 0 &&
        (setgroups(0, NULL) != 0 || setgid(p->gid) != 0 || setuid(p->uid) != 0)) {
        return;
    }
    (void)prctl(PR_SET_PDEATHSIG, p->death_signal); /* after setuid(), which clears it */
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (p->become != NULL) {
        p->become(p);
        return;
    }
    /* execvpe() does not change its arguments; their type is historical. */
    (void)execvpe(p->argv[0], (char *const *)(uintptr_t)p->argv, p->env == NULL ? environ : p->env);
}

pid_t
program_start(const struct program *program)
{
    const pid_t pid = fork();

    if (pid == 0) {
        become(program);
        _exit(PROGRAM_NOT_STARTED);
    }
    return pid;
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
    const int64_t until_ms = clock_ms() + limit_ms;
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    char rest[256];
    size_t len = 0;

    while (clock_ms() < until_ms) {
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
program_run(const struct program *program, unsigned limit_ms, char *said, size_t size)
{
    struct program piped = *program;
    int status = -1;
    int ends[2];

    said[0] = '\0';
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    piped.out = piped.errors = ends[1];
    piped.has_own_group = true;
    piped.death_signal = SIGKILL;
    const pid_t pid = program_start(&piped);

    (void)close(ends[1]);
    if (pid > 0) {
        read_to_end(pid, ends[0], limit_ms, said, size);
        (void)kill(pid, SIGKILL); /* it may not have made its group yet */
        (void)kill(-pid, SIGKILL);
        while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
        }
    }
    (void)close(ends[0]);
    return pid > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}
