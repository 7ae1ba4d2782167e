/*
 * Programs that hapool runs: the pooler, and small ones whose output it reads.
 */
#include "tools/hapool/hapool.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define CAPTURE_MS 5000
#define ENV_MAX 6

int64_t
hapool_now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

void
hapool_say(const char *event, const char *fmt, ...)
{
    char text[1024];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    for (char *c = text; *c != 0; c++) { /* parts of it come from the network */
        if (*c < ' ' || *c > '~') {
            *c = '?';
        }
    }
    (void)printf("hapool: %s: %s\n", event, text);
    (void)fflush(stdout);
}

/* Children get no environment of ours: it may name what is nobody's business. */
static void
exec_clean(const char *const argv[], const char *passfile)
{
    static char path[] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin";
    static char lang[] = "LANG=C.UTF-8";
    static char pass[HAPOOL_PATH_MAX + 16];
    static char timeout[] = "PGCONNECT_TIMEOUT=3";
    /* Pgpool asks questions of its own in every session. */
    static char options[] = "PGOPTIONS=-c search_path=pg_catalog,pg_temp";
    char *env[] = {path, lang, timeout, options, passfile == NULL ? NULL : pass, NULL};
    sigset_t none;

    (void)snprintf(pass, sizeof pass, "PGPASSFILE=%s", passfile == NULL ? "" : passfile);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    /* execvpe() does not change its arguments; their type is historical. */
    (void)execvpe(argv[0], (char *const *)(uintptr_t)argv, env);
    _exit(127);
}

/* Reads until the end; false when the time is over before. */
static bool
read_output(int fd, char *out, size_t size)
{
    const int64_t end = hapool_now_ms() + CAPTURE_MS;
    size_t len = 0;

    for (;;) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        char spare[256];
        const int64_t left = end - hapool_now_ms();
        ssize_t n;

        if (left <= 0 || (poll(&p, 1, (int)left) <= 0 && errno != EINTR)) {
            return false;
        }
        n = len + 1 < size ? read(fd, out + len, size - 1 - len) : read(fd, spare, sizeof spare);
        if (n <= 0) {
            out[len] = 0;
            out[strcspn(out, "\n")] = 0;
            return n == 0;
        }
        len += len + 1 < size ? (size_t)n : 0;
    }
}

int
hapool_capture(const char *const argv[], const char *passfile, char *out, size_t size)
{
    int fds[2];
    int status = -1;
    pid_t pid;
    bool is_read;

    out[0] = 0;
    if (pipe2(fds, O_CLOEXEC) != 0) {
        return HA_EFAILED;
    }
    pid = fork();
    if (pid == 0) {
        (void)dup2(fds[1], 1);
        (void)dup2(fds[1], 2);
        exec_clean(argv, passfile);
    }
    (void)close(fds[1]);
    is_read = pid > 0 && read_output(fds[0], out, size);
    (void)close(fds[0]);
    if (pid > 0 && !is_read) {
        (void)kill(pid, SIGKILL);
    }
    if (pid > 0) {
        (void)waitpid(pid, &status, 0);
    }
    return is_read && WIFEXITED(status) && WEXITSTATUS(status) == 0 ? HA_OK : HA_EFAILED;
}

pid_t
hapool_spawn(const char *const argv[], int death_signal, struct err *err)
{
    const pid_t pid = fork();

    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, death_signal);
        exec_clean(argv, NULL);
    }
    return pid > 0 ? pid : (pid_t)err_set(err, HA_EFAILED, "cannot fork: %s", strerror(errno));
}
