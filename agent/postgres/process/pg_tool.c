#include "agent/postgres/process/pg_tool.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_operation.h"
#include "agent/postgres/process/pg_child.h"
#include "base/memory.h"

#define TOOL_OUTPUT_MAX (64 * 1024)

static void
output_keep(void *data, const char *line)
{
    struct postgres *pg = data;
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
on_gone(void *data, int status)
{
    struct postgres *pg = data;
    void (*const done)(struct postgres *, int) = pg->tool.done;

    pg->tool.child = NULL;
    pg->tool.done = NULL;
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

int
pg_tool_capture(struct postgres *pg,
                const char *const argv[],
                void (*done)(struct postgres *pg, int status),
                struct err *err)
{
    static const char *const C_LOCALE[] = {"LC_ALL=C", "LANG=C", NULL};
    char **env = pg_child_env(C_LOCALE, false);
    struct pg_child_spec spec = {
        .loop = pg->config.loop,
        .argv = argv,
        .env = env,
        .uid = pg->config.uid,
        .gid = pg->config.gid,
        .quit_signal = SIGTERM,
        .data = pg,
        .n_keep_fds = pg->config.n_inherit_fds,
        .on_line = output_keep,
        .on_gone = on_gone,
    };

    REQUIRE(pg->tool.child == NULL, "one tool at a time");
    /* Whoever takes the volume's lock next must not have it before the last tool is gone. */
    memcpy(spec.keep_fds, pg->config.inherit_fds, sizeof spec.keep_fds);
    if (pg->tool.output == NULL) {
        pg->tool.output = MUST(malloc(TOOL_OUTPUT_MAX));
    }
    pg->tool.output[0] = '\0';
    pg->tool.output_len = 0;
    pg->tool.done = done;
    const int rc = pg_child_start(&spec, &pg->tool.child, err);

    free(env);
    return rc;
}

void
pg_tool_cancel(struct postgres *pg)
{
    if (pg->tool.child != NULL && !pg->data.is_running) {
        pg_child_kill(pg->tool.child);
    }
}
