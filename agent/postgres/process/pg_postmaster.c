#include "agent/postgres/process/pg_postmaster.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/postgres/common/pg_close.h"
#include "agent/postgres/common/pg_context.h"
#include "agent/postgres/common/pg_file.h"
#include "agent/postgres/common/pg_limits.h"
#include "agent/postgres/common/pg_log.h"
#include "agent/postgres/common/pg_parts.h"
#include "agent/postgres/common/pg_report.h"
#include "agent/postgres/process/pg_child.h"
#include "agent/postgres/process/pg_proc.h"
#include "agent/postgres/process/pg_tool.h"
#include "agent/postgres/sql/pg_query.h"
#include "base/path.h"
#include "base/require.h"

#define CONNECT_MS 2000

struct pg_session *
pg_postmaster_session(struct postgres *pg, const char *socket_dir, const char *database)
{
    const struct pg_session_config config = {
        .loop = pg->config.loop,
        .host = socket_dir,
        .port = pg->config.port,
        .user = pg->config.superuser,
        .database = database,
        .passfile = "",
        .is_superuser = true,
        .major = pg->facts.version,
        .connect_ms = CONNECT_MS,
    };

    return pg_session_open(&config);
}

/* --- its end --- */

static void
on_gone(void *data, int status)
{
    struct postgres *pg = data;
    void (*const gone)(struct postgres *, int) = pg->postmaster.gone;

    pg->postmaster = (struct pg_postmaster){0};
    if (pg->closing.is_begun) {
        pg_close_step(pg);
    } else {
        gone(pg, status);
    }
}

static void
on_exit_of_it(void *data, int status)
{
    struct postgres *pg = data;

    pg_parts_stop(pg);
    pg_report_exit(pg, status);
}

/* --- its start --- */

static void
on_line(void *data, const char *line)
{
    pg_log_forward(data, line);
}

int
pg_postmaster_start(struct postgres *pg,
                    const char *const argv[],
                    void (*gone)(struct postgres *pg, int status),
                    struct err *err)
{
    struct pg_guarded guarded;
    struct pg_child_spec spec = {
        .loop = pg->config.loop,
        .argv = pg_guarded_argv(pg, argv, true, &guarded),
        .uid = pg->config.uid,
        .gid = pg->config.gid,
        .is_guardian = pg->config.guardian[0] != '\0',
        .quit_signal = SIGQUIT,
        .n_keep_fds = pg->config.n_inherit_fds,
        .data = pg,
        /* It sets its handler before it reads its files, so no reload is missed. */
        .ignores_hangup = true,
        .quotes_clients = true,
        .on_line = on_line,
        .has_room = pg_log_has_room,
        .on_exit = on_exit_of_it,
        .on_gone = on_gone,
    };
    char **env = pg_child_server_env(pg->config.server_env, pg->paths.os_home);
    int rc;

    REQUIRE(pg->postmaster.child == NULL && pg->jobs[PG_JOB_DATA] == NULL,
            "one server at a time, and none while a job has the data");
    for (size_t i = 0; i < spec.n_keep_fds; i++) {
        spec.keep_fds[i] = pg->config.inherit_fds[i];
    }
    spec.env = env;
    pg_log_forget_tail(pg);
    rc = pg_child_start(&spec, &pg->postmaster.child, err);
    free(env);
    if (rc == HA_OK) {
        pg->postmaster.gone = gone;
    }
    return rc;
}

/*
 * The volume's lock is ours, so what a postmaster.pid says is history; but the process id in it
 * may be somebody else's by now, in a container even likely, and PostgreSQL would not start. Only
 * a server that was started by hand runs without the lock: it is ended, and the next try succeeds.
 */
void
pg_postmaster_remove_stale_pid_file(struct postgres *pg)
{
    char path[PG_PATH_MAX + 32];
    const struct postgres_config *c = &pg->config;
    char *text = NULL;
    pid_t pid = 0;

    REQUIRE(pg->postmaster.child == NULL && !pg->sees_server,
            "the file is not that of the agent's own server");
    if (c->n_inherit_fds == 0) {
        return;
    }
    (void)PATH_FORMAT(path, "%s/postmaster.pid", c->pgdata);
    if (pg_file_read(path, &text, NULL) == HA_OK) {
        pid = (pid_t)strtol(text, NULL, 10);
        free(text);
    }
    if (pg_proc_is_server(pid, c->pgdata, c->uid, c->gid)) {
        pg_log(pg,
               LOG_LEVEL_WARN,
               "started_by_hand",
               "stopping a PostgreSQL server that this agent did not start. To restart PostgreSQL, "
               "use hactl restart");
        (void)kill(pid, SIGQUIT);
    } else if (unlink(path) == 0) {
        pg_log(pg, LOG_LEVEL_INFO, "stale_pid_file", "%s removed", path);
    }
}

/* --- while it runs --- */

bool
pg_postmaster_is_real(const struct postgres *pg)
{
    return pg->postmaster.child != NULL;
}

/* A postmaster acts on a pending signal before it accepts the next client. The guardian might pass
 * the signal on only after the gateways have let their clients go. */
void
pg_postmaster_reload(struct postgres *pg)
{
    struct pg_child *child = pg->postmaster.child;

    if (child != NULL &&
        (pg->config.guardian[0] == '\0' || !pg_proc_reload_postmaster(pg_child_pid(child)))) {
        pg_child_signal(child, SIGHUP);
    }
}
