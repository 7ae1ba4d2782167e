#include "agent/events/hook_run.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_tool.h"
#include "base/guardian_marks.h"
#include "base/log_level.h"
#include "base/require.h"
#include "base/text.h"

#define LINES_LOGGED 20
#define READS_MAX 4096 /* of at most 8 kB each; then it blocks in its write until the deadline */

static void
on_line(void *data, const char *line)
{
    struct hook_run *run = data;
    char text[2 * HOOK_LINE_MAX];

    if (run->on_line != NULL) {
        run->on_line(run->data, line);
    }
    if (run->n_lines == 0) {
        (void)snprintf(run->first_line, sizeof run->first_line, "%.*s", HOOK_LINE_MAX - 1, line);
    }
    /* What haguard says when it is asked to end a program is meant for PostgreSQL. */
    if (run->name == NULL || run->n_lines > LINES_LOGGED ||
        text_begins(line, GUARDIAN_PREFIX GUARDIAN_ENDS)) {
        run->n_lines += run->n_lines == 0;
        return;
    }
    (void)snprintf(text,
                   sizeof text,
                   "%s: %.400s",
                   run->name,
                   run->n_lines++ < LINES_LOGGED ? line : "(further output is not logged)");
    run->host->on_log(LOG_LEVEL_INFO, "hook_output", text);
}

static bool
has_room(void *data)
{
    struct hook_run *run = data;

    return run->n_reads < READS_MAX && ++run->n_reads > 0;
}

static void
on_gone(void *data, int status)
{
    struct hook_run *run = data;
    char fault[80];

    run->child = NULL;
    (void)uv_timer_stop(&run->deadline);
    if (run->is_late) {
        (void)snprintf(
            fault, sizeof fault, "killed after HA_HOOK_TIMEOUT_MS=%u", run->host->timeout_ms);
    } else {
        (void)snprintf(
            fault, sizeof fault, "%s %d", status < 0 ? "signal" : "exit status", abs(status));
    }
    run->done(run->data, status == 0 && !run->is_late ? NULL : fault);
}

static void
on_deadline(uv_timer_t *timer)
{
    struct hook_run *run = timer->data;

    run->is_late = true;
    hook_run_kill(run);
}

void
hook_run_init(struct hook_run *run,
              const struct hook_host *host,
              const char *name,
              void (*done)(void *data, const char *fault),
              void *data)
{
    *run = (struct hook_run){.host = host, .name = name, .done = done, .data = data};
    REQUIRE(uv_timer_init(host->loop, &run->deadline) == 0, "a timer can be made");
    run->deadline.data = run;
}

/* A descriptor from which the text can be read, or -1. */
static int
open_input(const char *text)
{
    const size_t len = strlen(text);
    const int fd = memfd_create("hook", MFD_CLOEXEC);

    if (fd >= 0 && pwrite(fd, text, len, 0) != (ssize_t)len) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

int
hook_run_start(struct hook_run *run, const char *const argv[], const char *input, struct err *err)
{
    const struct hook_host *host = run->host;
    const struct pg_guard guard = {.guardian = host->guardian, .uid = host->uid, .gid = host->gid};
    const bool is_guarded = host->guardian[0] != 0;
    struct pg_guarded guarded;

    if (run->child != NULL) {
        return err_set(err, HA_EBUSY, "its previous run has not finished");
    }
    const int fd = open_input(input);

    if (fd < 0) {
        return err_set(err, HA_EIO, "no memory for its input: %s", strerror(errno));
    }
    char **env = pg_child_server_env(host->server_env, pg_child_user(host->uid, host->gid)->home);
    const struct pg_child_spec spec = {.loop = host->loop,
                                       .argv = pg_guard_argv(&guard, argv, &guarded),
                                       .env = env,
                                       .uid = host->uid,
                                       .gid = host->gid,
                                       .is_guardian = is_guarded,
                                       .quit_signal = is_guarded ? SIGQUIT : SIGTERM,
                                       .input_fd = fd,
                                       .data = run,
                                       .on_line = on_line,
                                       .has_room = has_room,
                                       .on_gone = on_gone};

    run->is_late = false;
    run->n_lines = run->n_reads = 0;
    run->first_line[0] = 0;
    const int rc = pg_child_start(&spec, &run->child, err);

    free(env);
    (void)close(fd);
    if (rc == HA_OK) {
        uv_update_time(host->loop);
        (void)uv_timer_start(&run->deadline, on_deadline, host->timeout_ms, 0);
    }
    return rc;
}

void
hook_run_kill(struct hook_run *run)
{
    if (run->child != NULL) {
        pg_child_kill(run->child);
    }
}
