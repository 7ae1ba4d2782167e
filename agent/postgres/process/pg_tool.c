#include "agent/postgres/process/pg_tool.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/process/pg_child.h"

#define TOOL_OUTPUT_MAX (64 * 1024)

static void
output_keep(struct postgres *pg, const char *line)
{
    const size_t len = strlen(line);

    if (pg->tool.output_len + len + 2 > TOOL_OUTPUT_MAX) {
        return;
    }
    memcpy(pg->tool.output + pg->tool.output_len, line, len);
    pg->tool.output_len += len;
    pg->tool.output[pg->tool.output_len++] = '\n';
    pg->tool.output[pg->tool.output_len] = '\0';
}

static void
on_child_line(void *data, const char *line)
{
    struct postgres *pg = data;

    if (pg->tool.on_line != NULL) {
        pg->tool.on_line(pg, line);
    } else if (pg->tool.is_output_kept) {
        output_keep(pg, line);
    } else {
        pg_log_forward(pg, line);
    }
}

/* Nobody who looks at the data waits for the reader of the log. */
static bool
has_room(void *data)
{
    const struct postgres *pg = data;

    return pg->tool.is_output_kept || pg_log_has_room(data);
}

static void
on_gone(void *data, int status)
{
    struct postgres *pg = data;
    void (*const done)(struct postgres *, int) = pg->tool.done;

    pg->tool.child = NULL;
    pg->tool.done = NULL;
    pg->tool.on_line = NULL;
    if (pg->data.is_running || !pg_op_check_canceled(pg)) {
        done(pg, status);
    }
}

const char *const *
pg_guard_argv(const struct pg_guard *guard, const char *const argv[], struct pg_guarded *out)
{
    size_t n = 0;

    if (guard->guardian[0] != '\0') {
        (void)snprintf(out->parent, sizeof out->parent, "%d", (int)getpid());
        (void)snprintf(out->uid, sizeof out->uid, "%u", (unsigned)guard->uid);
        (void)snprintf(out->gid, sizeof out->gid, "%u", (unsigned)guard->gid);
        out->argv[n++] = guard->guardian;
        out->argv[n++] = "--parent-pid";
        out->argv[n++] = out->parent;
        if (guard->lease_path != NULL && guard->lease_path[0] != '\0') {
            out->argv[n++] = "--lease";
            out->argv[n++] = guard->lease_path;
        }
        if (geteuid() == 0) {
            out->argv[n++] = "--uid";
            out->argv[n++] = out->uid;
            out->argv[n++] = "--gid";
            out->argv[n++] = out->gid;
        }
        out->argv[n++] = "--";
    }
    for (; *argv != NULL; argv++) {
        REQUIRE(n < PG_ARGV_MAX - 1, "no command line is that long");
        out->argv[n++] = *argv;
    }
    out->argv[n] = NULL;
    return out->argv;
}

const char *const *
pg_guarded_argv(const struct postgres *pg,
                const char *const argv[],
                bool has_lease,
                struct pg_guarded *out)
{
    const struct postgres_config *c = &pg->config;
    const struct pg_guard guard = {.guardian = c->guardian,
                                   .lease_path = has_lease ? c->lease_path : NULL,
                                   .uid = c->uid,
                                   .gid = c->gid};

    return pg_guard_argv(&guard, argv, out);
}

static int
tool_start(struct postgres *pg,
           const char *const argv[],
           bool is_guarded,
           char **env,
           void (*done)(struct postgres *pg, int status),
           struct err *err)
{
    const bool has_guardian = is_guarded && pg->config.guardian[0] != '\0';
    struct pg_guarded guarded;
    struct pg_child_spec spec = {
        .loop = pg->config.loop,
        .argv = has_guardian ? pg_guarded_argv(pg, argv, false, &guarded) : argv,
        .env = env,
        .uid = pg->config.uid,
        .gid = pg->config.gid,
        .is_guardian = has_guardian,
        .quit_signal = has_guardian ? SIGQUIT : SIGTERM,
        .data = pg,
        .n_keep_fds = pg->config.n_inherit_fds,
        .on_line = on_child_line,
        .has_room = has_room,
        .on_gone = on_gone,
    };
    int rc;

    REQUIRE(pg->tool.child == NULL, "one tool at a time");
    if (env == NULL) {
        return HA_ENOMEM;
    }
    /* Whoever takes the volume's lock next must not have it before the last tool is gone. */
    for (size_t i = 0; i < spec.n_keep_fds; i++) {
        spec.keep_fds[i] = pg->config.inherit_fds[i];
    }
    pg->tool.done = done;
    rc = pg_child_start(&spec, &pg->tool.child, err);
    for (char **at = env; *at != NULL; at++) {
        explicit_bzero(*at, strlen(*at)); /* an init script's has passwords */
    }
    free(env);
    return rc;
}

/*
 * Below the guardian: the second process of pg_basebackup holds both ends of the pipe from the
 * first, so when the agent and with it the first is killed it would stream on for ever.
 */
int
pg_tool_run(struct postgres *pg,
            const char *const argv[],
            const char *const extra_env[],
            void (*done)(struct postgres *pg, int status),
            struct err *err)
{
    pg->tool.is_output_kept = false;
    pg_log_forget_tail(pg);
    return tool_start(pg, argv, true, pg_child_env(extra_env, false, err), done, err);
}

int
pg_tool_run_as_server(struct postgres *pg,
                      const char *const argv[],
                      void (*done)(struct postgres *pg, int status),
                      struct err *err)
{
    char **env = pg_child_server_env(pg->config.server_env, pg->paths.os_home, err);

    pg->tool.is_output_kept = false;
    pg_log_forget_tail(pg);
    return tool_start(pg, argv, true, env, done, err);
}

int
pg_tool_script(struct postgres *pg,
               const char *const argv[],
               const char *const extra_env[],
               void (*done)(struct postgres *pg, int status),
               struct err *err)
{
    pg->tool.is_output_kept = false;
    pg_log_forget_tail(pg);
    return tool_start(pg, argv, true, pg_child_env(extra_env, true, err), done, err);
}

int
pg_tool_capture(struct postgres *pg,
                const char *const argv[],
                void (*done)(struct postgres *pg, int status),
                struct err *err)
{
    static const char *const C_LOCALE[] = {"LC_ALL=C", "LANG=C", NULL};

    if (pg->tool.output == NULL) {
        pg->tool.output = malloc(TOOL_OUTPUT_MAX);
        if (pg->tool.output == NULL) {
            return err_set(err, HA_ENOMEM, "%s: %s", argv[0], err_code_text(HA_ENOMEM));
        }
    }
    pg->tool.output[0] = '\0';
    pg->tool.output_len = 0;
    pg->tool.is_output_kept = true;
    return tool_start(pg, argv, false, pg_child_env(C_LOCALE, false, err), done, err);
}

void
pg_tool_listen(struct postgres *pg, void (*on_line)(struct postgres *pg, const char *line))
{
    pg->tool.on_line = on_line;
}

void
pg_tool_cancel(struct postgres *pg)
{
    if (pg->tool.child != NULL && !pg->data.is_running) {
        pg_child_kill(pg->tool.child);
    }
}
